/* team_rows - refuses a machines file with teams that the cluster cannot enforce. */
#ifndef FLY_NODE_CLUSTER_FILE_TEAM_ROWS_H
#define FLY_NODE_CLUSTER_FILE_TEAM_ROWS_H

#include "node/inventory/inventory.h"
#include "node/server/handler.h"

/* Every member must know teams, and no host can have one. False: refused here. */
bool team_rows_check(const struct front *f, struct rpc_call *call, const struct inventory *next);

#endif
