/* feature_state - what the feature "placement" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_PLACEMENT_FEATURE_STATE_H
#define FLY_NODE_PLACEMENT_FEATURE_STATE_H

#include "node/placement/core/group.h"
#include "node/placement/core/sweep.h"
#include "node/placement/front_line.h"
#include "node/server/feature.h"
#include "proto/base/list.h"

struct placement_state {
    const struct launch_parts *parts;
    /* For the refusal of a front_line_probe. True: its key has no VM, and the call goes on. */
    bool (*resume_probe)(struct front *f, struct rpc_call *call, const struct launch_spec *spec,
                         const struct refusal *r);
    struct front_line line; /* all NULL: this node has no line */
    struct launch_slot *launches;
    struct fly_list running;
    struct fly_list free_launches;
    uint32_t fresh_launch; /* slots from here on were never used: their pages are not there */
    uint32_t running_count;
    int64_t next_due_ms; /* of the launches */
    struct sweep sweep;
    struct group_lock group_lock;
    struct fly_list quotas; /* of those who launch now */
    uint32_t quota_waiting;
};

extern const struct feature placement_feature;

static inline struct placement_state *placement_state(const struct front *f)
{
    return feature_state(f, &placement_feature);
}

#endif
