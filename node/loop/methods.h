/*
 * methods - the index over all method tables of a node.
 */
#ifndef FLY_NODE_LOOP_METHODS_H
#define FLY_NODE_LOOP_METHODS_H

#include "node/server/method.h"

/* NULL: the method has no row. Any thread. */
const struct front_method *node_find_method(const struct rpc_method *method);

#endif
