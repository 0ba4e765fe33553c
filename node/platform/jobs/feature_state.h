/* feature_state - what the feature "jobs" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_JOBS_FEATURE_STATE_H
#define FLY_NODE_JOBS_FEATURE_STATE_H

#include "node/server/feature.h"

struct jobs_state {
    struct front_work *work;
};

extern const struct feature jobs_feature;

static inline struct jobs_state *jobs_state(const struct front *f)
{
    return feature_state(f, &jobs_feature);
}

#endif
