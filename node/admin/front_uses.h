/*
 * front_uses - what subjects have in the whole cluster, as the slices' owners count it. A slice
 * that does not answer counts as it was last known (known_uses.h).
 */
#ifndef FLY_NODE_ADMIN_FRONT_USES_H
#define FLY_NODE_ADMIN_FRONT_USES_H

#include "node/admin/timetable.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "proto/model/quota/quota.h"

struct uses {
    struct front *front;
    void (*done)(struct uses *u); /* once, maybe at once */
    char **subjects;              /* until `done`, like the next one */
    struct quota_use *used;       /* of each: the most at one time from now on */
    size_t count;
    /* Optional: */
    bool only_now;           /* `used` omits the bookings that begin later */
    bool with_ends;          /* of running VMs. The count sets it for one subject with bookings */
    struct timetable *table; /* gets that of the first subject, which the caller frees */
    /* The count's own: */
    struct timetable *tables;
    uint32_t silent[STREAMS_MAX]; /* slices that did not answer */
    uint32_t silent_count;
    uint32_t uncounted; /* one of those whose use is unknown, so that `used` may be too low; or 0 */
    struct fanout fan;
};

/* The first five members are set. */
void front_uses_count(struct uses *u);
/* Without a call, and true in doubt. O(slices). */
bool front_uses_may_have_bookings(const struct front *f, const char *subject);
/* The most that the subject has at one time from now until this wall time, or STAY_ENDLESS, as it
 * was known about a second ago. Needs no call. False: a slice is missing. */
bool front_uses_recent(const struct front *f, const char *subject, const struct quota *quota,
                       int64_t until_ms, struct quota_use *out);
/* Whether a request that adds to the use must be refused, because the count is incomplete. */
bool front_uses_undecided(const struct uses *u);
void front_uses_say_undecided(const struct uses *u, struct refusal *r);

#endif
