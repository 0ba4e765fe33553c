/*
 * changes - Domains.Change: the edge checks a request, and the coordinator decides it.
 */
#ifndef FLY_NODE_DOMAINS_CHANGES_H
#define FLY_NODE_DOMAINS_CHANGES_H

#include "fly/v1/apps.pb-c.h"
#include "node/server/method.h"

front_handler domains_serve_change;
front_handler domains_serve_commit;

/* The app that the user means, if it exists and the user may change it. NULL: refused here. */
const Fly__V1__App *domains_find_app(struct front *f, struct rpc_call *call,
                                     const struct gate_peer *user, const char *owner,
                                     const char *name);

#endif
