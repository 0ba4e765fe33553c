/*
 * entry - the coordinator's changes to a group's entry in the app's record (fly.v1.AppStandby).
 * Pure.
 *
 * A move ends when the primary reports that it has handed over; the record only follows. A failover
 * takes two changes. The first sets a fence, after which the primary cannot renew its lease. The
 * second promotes the standby, once that has known the fence for longer than any lease lasts, and
 * only if loss.h finds its copy current. Any doubt about the primary sets the fence, and the
 * primary's report that it can renew its lease lifts the fence. If the standby cannot take over, a
 * fence only prepares a user's promotion, so a primary that may still serve gets none.
 *
 * A synchronous standby that has ended its stream needs no fence, because the primary can
 * acknowledge no sync without it (synchrony.h).
 *
 * Leases need etcd, so the coordinator suspends failover before the cluster leaves etcd, and
 * before a stop ends the quorum. That change goes through etcd too, so no promotion can follow it.
 */
#ifndef FLY_NODE_STANDBY_CORE_ENTRY_H
#define FLY_NODE_STANDBY_CORE_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/standby_record.pb-c.h"

enum {
    STANDBY_VOLUMES_MAX = 256, /* of one group */
    STANDBY_INTERVAL_MS = 10000,
    STANDBY_INTERVAL_MIN_MS = 1000,
    STANDBY_INTERVAL_MAX_MS = 86400000,
    STANDBY_FAILOVER_S = 15,
    STANDBY_MAX_LOSS_MS = 30000,    /* by default, … */
    STANDBY_MAX_LOSS_INTERVALS = 3, /* … or so many intervals if that is more */
    STANDBY_MAX_LOSS_MIN_INTERVALS = 2,
    STANDBY_MAX_LOSS_MAX_MS = 7 * 86400000,
    STANDBY_PROMOTIONS_MAX = 16, /* that an entry remembers */
};

#define STANDBY_RENEWAL(name) FLY__V1__STANDBY_RENEWAL__STANDBY_RENEWAL_##name
#define STANDBY_SYNC(name) FLY__V1__STANDBY_SYNC__STANDBY_SYNC_##name

/* One host's report on the group. */
struct entry_witness {
    uint32_t slice;
    bool current; /* the host has this very version of the record */
    const Fly__V1__StandbyReport *report;
    bool runs_no_programs;
};

/* What the cluster's use of etcd means for failover. */
enum entry_store {
    ENTRY_STORE_UNDECIDED,
    ENTRY_STORE_LASTS,  /* suspended failover resumes */
    ENTRY_STORE_ENDS,   /* failover is to be suspended */
    ENTRY_STORE_ABSENT, /* this change does not go through etcd, so it cannot end a lease */
};

struct entry_view {
    const struct entry_witness *witnesses;
    size_t count;
    bool primary_away; /* by membership */
    uint64_t random;   /* not 0 */
    enum entry_store store;
    bool primary_stops; /* its host is shutting down */
    bool primary_stays; /* its host has this version of the record, and is not shutting down */
    bool standby_stops; /* the same two, of the standby's host */
    bool standby_stays;
    bool standby_is_barred; /* a fence would not lead to its promotion */
};

enum entry_change {
    ENTRY_UNCHANGED,
    ENTRY_ADJUSTED,
    ENTRY_SUSPENDED,
    ENTRY_RESUMED,
    ENTRY_MOVE_FAILED,
    ENTRY_MOVED, /* the last two change the primary */
    ENTRY_PROMOTED,
};

/* What a primary takes out of the entry itself; see withdrawal.h. */
enum withdrawal {
    WITHDRAW_NOTHING,
    WITHDRAW_PROMISE, /* the copy's age then decides */
    WITHDRAW_LAG,     /* the copy then counts as behind by an unknown time */
    WITHDRAW_STREAM,  /* the same, and the copy is stale */
    WITHDRAW_FENCE,   /* all of these, and the fence */
};

/* The entry may borrow a report's text. */
enum entry_change entry_plan(Fly__V1__AppStandby *entry, const struct entry_view *view);
/* Whether membership alone shows that the entry needs no decision. */
bool entry_is_steady(const Fly__V1__AppStandby *entry, bool primary_away);
/* Whether failover is neither to be suspended nor to resume. */
bool entry_suits_store(const Fly__V1__AppStandby *entry, enum entry_store store);
/* The failover time that is in force; 0: the primary needs no lease. */
uint32_t entry_failover_s(const Fly__V1__AppStandby *entry);
/* Whether the standby is to be synchronous now, which needs the failover's quorum. */
bool entry_streams(const Fly__V1__AppStandby *entry);
Fly__V1__StandbySync entry_sync_state(const Fly__V1__AppStandby *entry);
/* Whether the reported copy has every write that a program has synced. */
bool entry_is_synchronous(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *copy);
void entry_set_sync(Fly__V1__AppStandby *entry, bool sync);
/* `entry` must be the version for which withdrawal_next has decided. */
void entry_withdraw(Fly__V1__AppStandby *entry, enum withdrawal withdrawal);
/* Whether the record alone shows that only a user can promote the standby. */
bool entry_bars_failover(const Fly__V1__AppStandby *entry);
/* Whether a fence could stop a working app. `report` is the primary's, or NULL. */
bool entry_primary_may_serve(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report,
                             bool primary_away);
/* Whether the report calls for a decision. */
bool entry_needs_decision(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report);
/* Whether the report is of a complete copy that may be promoted. */
bool entry_can_promote(const Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report);
/* Begins the next epoch. The former primary becomes the standby. */
void entry_promote(Fly__V1__AppStandby *entry, uint32_t slice);
/* Names the standby. `random` is not 0. */
void entry_pair(Fly__V1__AppStandby *entry, uint32_t slice, uint64_t random);
void entry_lift_fence(Fly__V1__AppStandby *entry);
/* Whether a user has ordered a promotion that waits only for the end of the lease. */
bool entry_is_forced(const Fly__V1__AppStandby *entry);
void entry_end_move(Fly__V1__AppStandby *entry, const char *failure);
void entry_turn_off(Fly__V1__AppStandby *entry);

#endif
