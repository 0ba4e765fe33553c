/* feature_state - what the feature "monitoring" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_TELEMETRY_FEATURE_STATE_H
#define FLY_NODE_TELEMETRY_FEATURE_STATE_H

#include "node/server/feature.h"

struct monitoring_state {
    struct status_page *page; /* NULL: nobody watches this node */
    int64_t figures_ms;
};

extern const struct feature monitoring_feature;

static inline struct monitoring_state *monitoring_state(const struct front *f)
{
    return feature_state(f, &monitoring_feature);
}

#endif
