/* sharing_gate - an edge refuses what an older member could not read from a slice's log. */
#ifndef FLY_NODE_SERVER_SHARING_GATE_H
#define FLY_NODE_SERVER_SHARING_GATE_H

#include "node/server/handler.h"

/* Whether every member knows `what`, such as "whole machines". False: refused here. */
bool front_members_share(const struct front *f, struct rpc_call *call, const char *what);

#endif
