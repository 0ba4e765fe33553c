/* features - the list of a node's features, and the index of their RPC methods. */
#ifndef FLY_NODE_LOOP_FEATURES_H
#define FLY_NODE_LOOP_FEATURES_H

#include "node/server/feature.h"

/* Ends with NULL. */
extern const struct feature *const node_features[];

/* NULL: no feature has the method. Any thread. */
const struct front_method *node_find_method(const struct rpc_method *method);

#endif
