/* version_gate - a node uses a new format or method only once the cluster's version has it. */
#ifndef FLY_NODE_SERVER_VERSION_GATE_H
#define FLY_NODE_SERVER_VERSION_GATE_H

#include "node/server/handler.h"
#include "proto/model/cluster_version.h"

bool front_allows(const struct front *f, enum cluster_change change);
/* The same for a call. False: refused here, with the name of the node that the version awaits. */
bool front_requires(const struct front *f, struct rpc_call *call, enum cluster_change change);

#endif
