/*
 * parts - the state that the files of this directory share.
 */
#ifndef FLY_NODE_STANDBY_PARTS_H
#define FLY_NODE_STANDBY_PARTS_H

#include "node/platform/apps/records/store.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/standby/core/duty.h"
#include "node/server/feature.h"
#include "node/server/front_timers.h"
#include "proto/model/cause.h"

#define STANDBY_TOPIC(name) FLY__V1__STANDBY_TOPIC__STANDBY_TOPIC_##name

enum { CAUSE_SIZE = 256 };

struct group;
typedef void step_done(struct group *g, const struct duty_outcome *outcome, const char *error);

/* A round on its way to the standby. */
struct sending {
    step_done *done;
    uint32_t peer;
    uint64_t epoch;
    uint64_t pairing;
    uint64_t roster;
    int64_t began_ms;
    int64_t cut_ms; /* when the cut was ordered; both by the boot clock */
    bool sealed;
    bool stocked;
    bool compared;                 /* the standby's hashes are here */
    Fly__V1__StandbyRound *theirs; /* owned; NULL: the standby has none */
    Fly__V1__StandbyRound *round;  /* owned; it stays for the handover */
    struct front_timer again;
    bool downloads; /* the file that is being transferred is the hashes */
    uint64_t size;
    uint64_t next;
    uint32_t pieces; /* in flight */
    bool busy;
    bool interrupted;    /* the group's cause is about a lost connection */
    uint64_t resume;     /* the first piece that a lost connection has failed; UINT64_MAX: none */
    int64_t progress_ms; /* when a piece last arrived */
    char error[CAUSE_SIZE];
};

struct group {
    struct fly_list link;
    struct standby *standby;
    uint64_t id;
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
    const Fly__V1__StandbyCopy *copy; /* in the latest list; NULL: there is none */
    struct duty duty;
    enum duty_step step;  /* in progress */
    uint64_t needed_list; /* the next step waits for this list */
    uint32_t calls;       /* whose callbacks have this group */
    bool receiving;       /* flyvolume works for the primary */
    bool hashed;          /* since the primary last read the hashes */
    bool hashing_failed;
    bool attention;
    bool disconnected;      /* the exchange that has just failed got no answer */
    Fly__V1__Cause failure; /* of the step's last failed order or exchange */

    bool renewing;
    int64_t renewed_ms; /* the lease that the tracker has */
    uint32_t renewed_s; /* the failover time of that lease */
    bool permitting;
    int64_t permitted_ms;    /* the lease with which the agent may start VMs */
    uint64_t permitted_list; /* the latest list when it was sent */
    struct store_read proof;
    int64_t proof_ms; /* when that read began; 0: none is in progress */

    bool stream_is_ending;           /* END_STREAM was sent since the stream was last observed */
    bool observing;                  /* the agent was asked for the stream alone */
    int64_t observe_ms;              /* not again before */
    char stream_failure[CAUSE_SIZE]; /* why the last stream did not become live */

    struct sending sending;
    uint32_t round_ms;
    uint64_t round_bytes;
    uint64_t round_sent_bytes;
    char cause[CAUSE_SIZE]; /* why the last step failed */
    Fly__V1__Cause cause_kind;
    char move_failure[CAUSE_SIZE]; /* of duty.failed_move */
};

struct standby {
    struct front *front;
    bool closed;
    struct fly_list groups;
    Fly__V1__StandbyAnswer *list; /* of the host's copies; NULL: the agent has not told yet */
    Fly__V1__StandbyAnswer *partial;
    bool listing;
    bool agent_silent; /* the latest request for a list has failed */
    uint64_t lists_begun;
    uint64_t lists_done;
    uint64_t lists_wanted;
    int64_t asked_ms; /* for the latest page */
    int64_t list_ms;  /* when the next one is due */
    uint64_t seen_records;
    int64_t due_ms;
    int64_t expiry_ms; /* of the next look at the old copies */
    uint32_t pieces;   /* in flight, of all rounds */
};

extern const struct feature standby_feature;

static inline struct standby *standby_of(const struct front *f)
{
    return feature_state(f, &standby_feature);
}

#endif
