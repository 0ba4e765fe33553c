/*
 * lead - how many writes an old copy may have that the volumes in use lack, and how long its host
 * keeps it. Pure.
 *
 * Only a promotion leaves writes behind, and the record remembers how many that can be. A copy
 * expires only if the record shows them to be within the bound.
 */
#ifndef FLY_NODE_STANDBY_CORE_LEAD_H
#define FLY_NODE_STANDBY_CORE_LEAD_H

#include "node/platform/standby/core/copy.h"
#include "proto/base/timeline.h"

enum { COPY_OLD_MS = 7 * 86400000 };

enum lead_verdict {
    LEAD_NONE, /* the copy is not old, or has only snapshots */
    LEAD_WITHIN,
    LEAD_AHEAD,
    LEAD_UNKNOWN,
};

struct lead {
    enum lead_verdict verdict;
    int64_t span_ms;  /* of those writes, at most */
    int64_t bound_ms; /* that applied to the promotion */
    bool estimated;   /* the verdict relies on two hosts' clocks */
    bool unsynced;    /* no program has synced those writes */
};

/* `copy` is on the host `slice`. `entry` may be NULL. */
struct lead lead_of(const Fly__V1__StandbyCopy *copy, uint32_t slice,
                    const Fly__V1__AppStandby *entry);
/* As VolumeCopy.lead. */
const char *lead_name(enum lead_verdict verdict);
/* When an old copy may be deleted, by a correct clock; 0: only a user deletes it. With failover, a
 * host keeps the group's latest one for a week. `entry` may be NULL, and `all` are the host's. */
int64_t lead_expiry_ms(const Fly__V1__StandbyCopy *copy, uint32_t slice,
                       const Fly__V1__AppStandby *entry, Fly__V1__StandbyCopy *const *all,
                       size_t count);
/* That time by the present wall clock, for which only time counts that has certainly passed since
 * the copy was set aside. 0: only a user deletes the copy. */
int64_t lead_certain_expiry_ms(const Fly__V1__StandbyCopy *copy, int64_t expires_ms,
                               const struct timeline *timeline);

#endif
