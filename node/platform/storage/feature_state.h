/* feature_state - what the feature "storage" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_STORAGE_FEATURE_STATE_H
#define FLY_NODE_STORAGE_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct storage_state {
    struct fly_list file_fetches;
};

extern const struct feature storage_feature;

static inline struct storage_state *storage_state(const struct front *f)
{
    return feature_state(f, &storage_feature);
}

#endif
