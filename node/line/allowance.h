/* allowance - a waiter's demand against its user's quota. */
#ifndef FLY_NODE_LINE_ALLOWANCE_H
#define FLY_NODE_LINE_ALLOWANCE_H

#include "node/line/core/line.h"
#include "node/line/demand_wire.h"

/* All zero: there is no quota. */
struct allowance {
    bool has_quota;
    struct line_quota core;
    uint64_t catalog_version;
    uint32_t stay_s; /* these two: as in its demand */
    uint32_t until_s;
};

/* Follows a change of the quota or the machines. False: the quota would never allow the demand, and
 * the call has been refused. */
bool allowance_update(struct allowance *a, const struct front *f, const struct front_request *in,
                      const struct read_demand *read);
/* For a launch, which the line never refuses for a quota. */
void allowance_measure(struct allowance *a, const struct front *f, const struct read_demand *read);
/* Counts the user's VMs, and sets the place's `quota`. Returns whether some of those must end
 * first. If the use is unknown, the launch decides. */
bool allowance_count(struct allowance *a, const struct front *f, struct line_place *p);
/* Whether the quota has room, but an earlier waiter of the same user saves that room. */
bool allowance_is_saved(const struct line *l, const struct line_view *view,
                        const struct line_place *p, int64_t now_ms);

#endif
