/* feature_state - what the feature "cluster_file" keeps in memory. Private to this directory. */
#ifndef FLY_NODE_CLUSTER_FILE_FEATURE_STATE_H
#define FLY_NODE_CLUSTER_FILE_FEATURE_STATE_H

#include "node/cluster_file/replica.h"
#include "node/cluster_file/upload.h"

struct cluster_file_state {
    struct file_replica *replica; /* NULL: this node is not a peer */
    struct file_uploads uploads;
    uint32_t applies; /* that are under way */
};

extern const struct feature cluster_file_feature;

static inline struct cluster_file_state *cluster_file_state(const struct front *f)
{
    return feature_state(f, &cluster_file_feature);
}

#endif
