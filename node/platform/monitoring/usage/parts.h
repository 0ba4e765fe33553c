/* parts - the state that the files of node/platform/monitoring/usage share. */
#ifndef FLY_NODE_MONITORING_USAGE_PARTS_H
#define FLY_NODE_MONITORING_USAGE_PARTS_H

#include "node/platform/apps/core/health/requests.h"
#include "node/platform/apps/records/extensions.h"
#include "node/platform/monitoring/usage/store.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/feature.h"
#include "node/server/front_timers.h"

struct usage_app {
    struct usage_key key;
    struct series_values sample; /* that is being taken */
    struct series_values last;
    struct series_values total; /* since the node started */
    uint64_t volume_bytes;
    struct request_log requests;
};

struct usage_vm {
    uint64_t id;
    struct usage_key key;
    uint64_t cpu_us; /* UINT64_MAX: unknown */
    uint32_t restarts;
    uint32_t release;
};

struct usage {
    struct usage_store *store;
    struct front_timer tick;
    struct usage_app *apps; /* in the order of their keys */
    size_t app_count;
    struct usage_vm *vms; /* in the order of their ids */
    size_t vm_count;
    int64_t sampled_ms; /* wall clock; at first, when the node started */
    int64_t step_s;     /* to which the sample in progress belongs */
    uint32_t samples;
    bool asking; /* the agent has yet to answer */
};

extern const struct feature usage_feature;

/* NULL: this node stores no metrics. */
static inline struct usage *usage_of(const struct front *f)
{
    struct usage *u = feature_state(f, &usage_feature);

    return u->store != NULL ? u : NULL;
}

/* export.c */
apps_request_log usage_requests;

#endif
