/* feature_state - what the feature "vms" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_VMS_FEATURE_STATE_H
#define FLY_NODE_VMS_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct vms_state {
    struct fly_list queries;
    uint32_t query_count;
    uint64_t query_next_id;
};

extern const struct feature vms_feature;

static inline struct vms_state *vms_state(const struct front *f)
{
    return feature_state(f, &vms_feature);
}

#endif
