/* feature_state - what the feature "apps" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_APPS_FEATURE_STATE_H
#define FLY_NODE_APPS_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct apps_state {
    struct reconciler *reconciler;
    struct host_ports *host_ports;
    struct launched *launched;
    struct runtime_needs *runtime_needs;
    struct fly_list release_fetches;                             /* release_fetch.c */
    struct fly_list stagings;                                    /* stage_host.c */
    struct fly_list successions;                                 /* front_failover.c */
    void (*empty_trash)(struct front *f, struct rpc_call *call); /* changes_free_name */
    uint32_t succession_count;
    uint32_t succession_generation;
};

extern const struct feature apps_feature;

static inline struct apps_state *apps_state(const struct front *f)
{
    return feature_state(f, &apps_feature);
}

#endif
