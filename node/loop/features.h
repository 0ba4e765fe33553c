/* features - the list of a node's features, and the index of their RPC methods. */
#ifndef FLY_NODE_LOOP_FEATURES_H
#define FLY_NODE_LOOP_FEATURES_H

#include "node/server/feature.h"
#include "node/server/platform_hooks.h"

/* Ends with NULL. */
extern const struct feature *node_features[];

/* A program calls this at most once, before it uses anything else of the node. */
void node_add_platform(const struct platform_hooks *platform);
/* Never NULL. Without a platform, all members are. */
const struct platform_hooks *node_platform_hooks(void);

/* NULL: no feature has the method. Any thread. */
const struct front_method *node_find_method(const struct rpc_method *method);

#endif
