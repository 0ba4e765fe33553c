/*
 * duty - what a host does next for one group of volumes. Pure.
 *
 * A host writes only to a copy that is the primary of the record's epoch, and only after it has
 * confirmed, since its node started, that no later epoch exists. With failover it must also hold a
 * lease, which it renews by reading the record from a quorum. loss.h describes how the standby's
 * lag limits that lease.
 */
#ifndef FLY_NODE_STANDBY_CORE_DUTY_H
#define FLY_NODE_STANDBY_CORE_DUTY_H

#include "node/platform/standby/core/copy.h"
#include "node/platform/standby/core/entry.h"
#include "node/platform/standby/core/lapse.h"

enum {
    DUTY_RETRY_MS = 1000,
    DUTY_PROOF_MS = 1500, /* between two renewals of a lease */
    DUTY_QUICK_MS = 700,  /* after a round this short, a move stops the app */
    DUTY_MOVE_ROUNDS = 5, /* or after this many */
    DUTY_MOVE_MS = 30000, /* a move is abandoned if its steps fail for so long */
    DUTY_FRESH_MS = 4000, /* a read from the quorum shows for so long that there is one */
};

struct duty_facts {
    uint32_t self;
    const Fly__V1__AppStandby *entry; /* NULL: the record has none */
    const Fly__V1__StandbyCopy *copy; /* NULL: the host has none */
    bool quorum;                      /* changes of this record go through etcd */
    bool synced;                      /* the node has compared its records with the live peers' */
    bool regroups;                    /* the entry has other volumes than the copy */
    bool primary_is_alive;            /* gossip hears its node, and knows of no failed disk */
    bool primary_is_forgotten;        /* an admin has declared its slice lost */
    uint32_t takeover_s;              /* see proto/model/takeover.h */
    bool disk_failed;                 /* the host neither renews a lease nor takes a step */
    bool disk_verdict_is_due;         /* the disk is about to count as hung */
    bool agent_silent;                /* the agent has not answered the latest question */
    bool runs_no_programs;            /* the node does not lead its slice, or has no agent */
    bool stays_on;                    /* the host is not shutting down */
    uint64_t random;                  /* for the id of a stream */
    int64_t now_ms;                   /* by the boot clock */
    int64_t wall_ms; /* needed only while duty_age_is_estimated; rather too late than too early */
};

/* The moment of a round, by both clocks of the standby's host. */
struct duty_stamp {
    int64_t wall_ms; /* 0: there is none */
    int64_t boot_ms;
};

/* A primary's streams to a synchronous standby; see synchrony.h. */
struct duty_streams {
    uint64_t next_id;  /* no stream has begun with it */
    uint64_t ended_id; /* the tracker may have been told to end it */
    bool has_base;     /* the last step was a complete round, after which little is left to send */
    uint32_t rounds;   /* complete ones in a row */
    bool asked_for_relay; /* the app has restarted for it */
    bool starting;        /* the facts may not show the new stream yet */
    int64_t began_ms;
    int64_t backoff_ms;
};

/* All zero when the node starts. */
struct duty {
    uint64_t seen_epoch;      /* of the entry at the last look */
    uint64_t confirmed_epoch; /* this host was its primary at some time since the node started */
    uint64_t rival_epoch;     /* the highest that another host has claimed for a third or itself */
    bool peer_answered;
    bool peer_unpaired; /* the target of an abandoned move knows of its end */
    uint64_t proof_epoch;
    int64_t proof_ms; /* when the last read began that found no fence */
    uint32_t lease_s; /* for which the tracker is known to have a lease */
    uint64_t read_epoch;
    int64_t read_ms; /* when the last read began that a quorum answered, with or without a fence */
    int64_t
        renewed_ms; /* a standby: when the primary last announced a renewal, or had no need to */
    uint64_t fence;
    int64_t fence_ms;       /* since when the host has known it */
    int64_t fence_count_ms; /* since when it has known it with a quorum; 0: it has none */
    int64_t unanswered_ms;  /* since when a withdrawal has been needed; 0: none is */
    struct lapses lapses;
    struct quorum_watch quorum_watch;
    struct duty_streams streams;

    uint32_t lag_peer;   /* the standby that the next three describe */
    int64_t lag_peer_ms; /* since when this node has known it as such */
    int64_t copied_ms;   /* its copy is no older; 0: not known */
    int64_t round_began_ms;

    struct duty_stamp arrived; /* a standby: the latest round that it was asked to apply */
    struct duty_stamp applied; /* the latest of those that its copy has shown */

    int64_t retry_ms;    /* no step begins before */
    int64_t round_ms;    /* when the next round is due */
    uint32_t round_peer; /* for which the last round began */
    uint32_t protector;  /* the host that was last seen to have a complete copy */

    uint64_t move;
    uint64_t failed_move;
    bool failing; /* every step has failed since `failing_ms` */
    int64_t failing_ms;
    uint32_t move_rounds; /* complete ones */
    bool may_seal;
    bool delivered; /* the standby has applied a round that was cut after the seal */

    bool dispensable; /* the primary does not need this copy of `dispensable_round` */
    uint64_t dispensable_round;
};

enum duty_step {
    DUTY_WAIT,
    DUTY_ASK,    /* for the status of duty_peer */
    DUTY_ROUND,  /* offers, cuts, sends and commits one */
    DUTY_STREAM, /* begins the stream that the record names, and waits until it is live */
    /* The others are orders for the agent. */
    DUTY_ADOPT,
    DUTY_TRACK,
    DUTY_SEAL,
    DUTY_HAND_OVER,
    DUTY_ACTIVATE,
    DUTY_RELEASE,
    DUTY_RETIRE,
    DUTY_DROP,
    DUTY_REGROUP,
};

/* Call it whenever the facts may have changed, also during a step. */
void duty_observe(struct duty *duty, const struct duty_facts *facts);
/* A standby is about to apply or confirm a round. */
void duty_stamp_round(struct duty *duty, struct duty_stamp stamp);
/* Whether only wall clocks date the copy's round. A host that has started with a stale date then
 * takes the copy for newer than it is. */
bool duty_age_is_estimated(const struct duty *duty, const struct duty_facts *facts);
/* The age of the copy's round, which must exist. An estimate is negative if a clock was set back.
 */
int64_t duty_copy_age_ms(const struct duty *duty, const struct duty_facts *facts);
/* Begins a step. The caller performs one at a time, and has fresh facts for the next. */
enum duty_step duty_next(struct duty *duty, const struct duty_facts *facts);
uint32_t duty_peer(const struct duty_facts *facts);

struct duty_outcome {
    bool ok;
    bool complete; /* a round: the standby has all volumes */
    bool last;     /* a round: it was cut after the seal */
    bool stocked;  /* a round: the standby's host has the app's release */
    int64_t took_ms;
};
void duty_done(struct duty *duty, const struct duty_facts *facts, enum duty_step step,
               const struct duty_outcome *outcome);
/* Another host has answered. `round`: that of this host's copy when it asked. */
void duty_heard(struct duty *duty, const struct duty_facts *facts,
                const Fly__V1__StandbyExchangeReply *reply, uint64_t round);

/* Whether the host should read the record from etcd now, apart from its steps. */
bool duty_needs_proof(const struct duty *duty, const struct duty_facts *facts);
/* The facts include the result of a read that began at `asked_ms`. */
void duty_proved(struct duty *duty, const struct duty_facts *facts, int64_t asked_ms);
/* Whether the host is a primary that has just renewed its lease, or would without the fence. */
bool duty_renews(const struct duty *duty, const struct duty_facts *facts);
/* The host `primary` has announced a renewal. */
void duty_hear_renewal(struct duty *duty, const struct duty_facts *facts, uint32_t primary);
/* Until when the host may write: STANDBY_NO_LEASE, a time, or 0 if it must not begin to. */
int64_t duty_lease_ms(const struct duty *duty, const struct duty_facts *facts);
/* Whether the host is a former primary, which must stop writing at once. */
bool duty_is_deposed(const struct duty *duty, const struct duty_facts *facts);

/* Whether the host takes this round from the host of `round->primary`. */
bool duty_admits(const struct duty_facts *facts, const Fly__V1__StandbyRound *round);
/* Fills in what the record and the copy show. `present`: VMs could mount the volumes here. */
void duty_answer(const struct duty *duty, const struct duty_facts *facts, uint32_t asker,
                 bool present, Fly__V1__StandbyExchangeReply *reply);
/* Whether the primary has said that it no longer needs this host's copy. */
bool duty_is_doomed(const struct duty *duty, const Fly__V1__StandbyCopy *copy);
/* Whether the record's move is for a shutdown that is over. The primary abandons that move. */
bool duty_move_is_obsolete(const struct duty_facts *facts);
/* Fills in what the coordinator's decisions need, except `id`, `failure` and `volumes`. The report
 * borrows from the duty. */
void duty_report(const struct duty *duty, const struct duty_facts *facts,
                 Fly__V1__StandbyReport *report);

#endif
