/* feature_state - what the feature "events" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_EVENTS_FEATURE_STATE_H
#define FLY_NODE_EVENTS_FEATURE_STATE_H

#include "node/server/feature.h"
#include "proto/base/list.h"

struct events_state {
    struct fly_list watchers;
    uint32_t watcher_count;
    uint64_t watcher_next_id;
    struct watch_batches *batches;
    struct watch_members *members; /* NULL before the first turn */
    int64_t watch_due_ms;          /* an owner is asked again */
    struct fly_list first_pages;   /* of Edge.History, which wait for a refresh */
    uint32_t usage_count;          /* calls of Edge.Usage under way */
    struct history_store *history; /* of the slice here; NULL: there is none */
};

extern const struct feature events_feature;

static inline struct events_state *events_state(const struct front *f)
{
    return feature_state(f, &events_feature);
}

#endif
