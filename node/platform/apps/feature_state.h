/* feature_state - what sync.c and reads.c keep in memory. Private to this directory. */
#ifndef FLY_NODE_APPS_FEATURE_STATE_H
#define FLY_NODE_APPS_FEATURE_STATE_H

#include "node/platform/platform_base/handler.h"
#include "node/server/feature.h"

/* A node compares its records with the peers that have the lowest ids. */
enum { SYNC_PEERS_MAX = 8 };

struct sync_peer {
    struct node_id id;
    uint32_t generation;
    bool listed;
    bool calling;
    uint64_t round;       /* the latest that it has served */
    uint64_t asked_round; /* in which the current pull began */
    int64_t due_ms;
    bool differs; /* the next call sends the buckets */
    char after_name[FLY_NAME_SIZE];
    char after_owner[FLY_SUBJECT_SIZE];
};

struct apps_state {
    struct sync_peer peers[SYNC_PEERS_MAX];
    uint32_t sync_count;
    int64_t tick_ms;
    uint64_t synced_members;
    uint64_t indexed_version; /* the shares_version when the VMs were last listed */
    uint32_t read_count;
};

extern const struct feature apps_feature;

static inline struct apps_state *apps_state(const struct front *f)
{
    return feature_state(f, &apps_feature);
}

#endif
