/* feature_state - what the coordinator keeps in memory. Private to this directory. */
#ifndef FLY_NODE_APPS_COORDINATOR_FEATURE_STATE_H
#define FLY_NODE_APPS_COORDINATOR_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct app_coordinator_state {
    struct fly_list operations;
    uint32_t operation_count;
    struct fly_list watches;
    int64_t watches_ms;
    uint64_t scanned_records;
    uint64_t watched_programs;
    uint64_t scanned_version;
    uint64_t scanned_members;
    void (*empty_trash)(struct front *f, struct rpc_call *call); /* changes_free_name */
};

extern const struct feature app_coordinator_feature;

static inline struct app_coordinator_state *app_coordinator_state(const struct front *f)
{
    return feature_state(f, &app_coordinator_feature);
}

#endif
