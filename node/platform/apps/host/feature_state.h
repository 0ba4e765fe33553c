/* feature_state - what a host keeps in memory about its replicas. Private to this directory. */
#ifndef FLY_NODE_APPS_HOST_FEATURE_STATE_H
#define FLY_NODE_APPS_HOST_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct app_host_state {
    uint64_t shares_seen;
    uint64_t records_seen;
    int64_t records_ms; /* when a record last changed */
    int64_t shares_ms;
    bool awaits_disk;        /* the last pass left out a record that was not yet durable */
    int64_t checking_ms;     /* since when the agent has waited for reconciler_has_checked */
    struct fly_list flights; /* calls to slice owners and the agent */
    uint32_t flight_count;
    uint32_t flight_id;
    uint32_t fetch_count;
    struct fly_list descriptions; /* of releases that await adoption */
    int64_t evacuating_ms;
    bool attention_is_new; /* the coordinator has yet to hear that an app needs a decision */

    struct host_ports *host_ports;
    struct launched *launched;
    struct runtime_needs *runtime_needs;
    struct fly_list release_fetches; /* release_fetch.c */
    struct fly_list run_notes;       /* run_notes.c */
    struct fly_list stagings;        /* stage_host.c */
    struct fly_list successions;     /* front_failover.c */
    uint32_t succession_count;
    uint32_t succession_generation;
};

extern const struct feature app_host_feature;

static inline struct app_host_state *app_host_state(const struct front *f)
{
    return feature_state(f, &app_host_feature);
}

#endif
