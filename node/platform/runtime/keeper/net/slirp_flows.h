/*
 * slirp_flows - keeps a replica's open connections on slirp4netns after its default route has
 * changed to NAT. Both ways have the same source address, so each connection gets a routing rule.
 * `netlink` is a NETLINK_ROUTE socket of the replica. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_SLIRP_FLOWS_H
#define FLY_NODE_RUNTIME_KEEPER_NET_SLIRP_FLOWS_H

#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/net/routes.h"

enum { SLIRP_FLOWS_TABLE = 103 };

/* Initially all zero. */
struct slirp_flows {
    struct route_flow *list; /* sorted */
    size_t count;
};

/* Lets the sockets that are now connected to the outside consult SLIRP_FLOWS_TABLE. */
void slirp_flows_keep(struct slirp_flows *flows, const struct inside *inside, int netlink);
/* Removes the rules of the sockets that have closed. */
void slirp_flows_prune(struct slirp_flows *flows, const struct inside *inside, int netlink);
void slirp_flows_fini(struct slirp_flows *flows);

#endif
