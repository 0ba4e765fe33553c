/* feature_state - what the feature "storage" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_STORAGE_FEATURE_STATE_H
#define FLY_NODE_STORAGE_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

/* When the host lists its volumes for their records. */
struct volume_watch {
    struct listing_call *call; /* NULL: none is in progress */
    int64_t started_ms;        /* of the first listing */
    int64_t ended_ms;          /* of the last one */
    int64_t due_ms;
    int64_t pause_ms; /* after the next listing */
};

struct storage_state {
    struct fly_list file_fetches;
    struct volume_watch volumes;
};

extern const struct feature storage_feature;

static inline struct storage_state *storage_state(const struct front *f)
{
    return feature_state(f, &storage_feature);
}

#endif
