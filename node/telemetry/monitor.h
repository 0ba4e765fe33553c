/*
 * monitor - metrics and traces of this node.
 */
#ifndef FLY_NODE_TELEMETRY_MONITOR_H
#define FLY_NODE_TELEMETRY_MONITOR_H

#include "node/server/front.h"

/* HTTP for what watches the node, at "ADDRESS:PORT" or "off", until front_unwatch_node; the server
 * is there that long. UNAVAILABLE: the address is taken. */
enum fly_status front_watch_node(struct front *f, const char *address, struct rpc_server *server,
                                 struct fly_error *error);
void front_unwatch_node(struct front *f);

/* Any thread: a call of the node's server is over. */
void front_ended(struct front *f, const struct rpc_call *call, enum fly_status status,
                 int64_t taken_us);

#endif
