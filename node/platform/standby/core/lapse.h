/*
 * lapse - what follows when a primary keeps losing its lease. Pure.
 *
 * The primary remembers its losses, and the standby for how long it has had a quorum. Only losses
 * within that time count, because another host would not have done better without a quorum.
 */
#ifndef FLY_NODE_STANDBY_CORE_LAPSE_H
#define FLY_NODE_STANDBY_CORE_LAPSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/standby_record.pb-c.h"

enum {
    LAPSES_FOR_MOVE = 2,
    LAPSES_FOR_FAILOVER = 3,
    LAPSE_MEMORY_MS = 300000,
};

/* Of a primary. All zero at first. */
struct lapses {
    int64_t lease_end_ms;                    /* as the tracker knows it; 0: it has had no lease */
    int64_t earlier_ms[LAPSES_FOR_FAILOVER]; /* when earlier leases were lost, latest first */
    int64_t unrenewed_ms;                    /* when the host was last unable to renew */
    /* For the report, as of the last lapses_observe: */
    bool lapsed;
    int64_t ages_ms[LAPSES_FOR_FAILOVER];
    size_t count;
};

/* The tracker has accepted a lease. */
void lapses_grant(struct lapses *lapses, int64_t until_ms, int64_t now_ms);
/* While the lease stays lost, each further `lease_ms` counts as another loss, unless the host
 * `renews` all that time and only waits for its last sync. */
void lapses_observe(struct lapses *lapses, bool renews, int64_t lease_ms, int64_t now_ms);

/* Whether lapse_judge may answer LAPSE_FORFEITS, which also depends on the standby's report. */
bool lapses_may_forfeit(const struct lapses *lapses);

/* Of a standby. All zero at first. */
struct quorum_watch {
    int64_t since_ms;
    int64_t proof_ms; /* of the latest read from a quorum, by this host or the primary */
    int64_t observed_ms;
};

/* A pause between two calls shows that this host stalls, and counts like a lost quorum. A long
 * lease tolerates longer pauses and outages. */
void quorum_watch_observe(struct quorum_watch *watch, int64_t lease_ms, int64_t now_ms);
bool quorum_watch_needs_read(const struct quorum_watch *watch, int64_t now_ms);

enum lapse_verdict {
    LAPSE_STAYS,
    LAPSE_MOVES,    /* the primary has a lease again, so it can hand over without a loss */
    LAPSE_FORFEITS, /* it counts as failed, although it can read from a quorum now */
};

/* For a standby that is healthy and current. */
enum lapse_verdict lapse_judge(const Fly__V1__StandbyReport *primary,
                               const Fly__V1__StandbyReport *standby);

#endif
