/*
 * replicas - the names of single replicas in the private network. Pure.
 *
 * A VM's id is such a name, and is a Compose service's default host name. Services also know
 * APP-SERVICE-N, which counts the running replicas from the oldest, and may add .NETWORK to any
 * name.
 */
#ifndef FLY_NODE_NET_TUNNEL_REPLICAS_H
#define FLY_NODE_NET_TUNNEL_REPLICAS_H

#include "node/platform/net/tunnel/view.h"

enum { REPLICA_NAME_SIZE = 256 };

/* The process of the VM that asks, as tunnel_access takes it. */
const Fly__V1__AppProcess *replicas_asker(const struct tunnel_view *view,
                                          const struct tunnel_wish *wish);
/* Returns the wish with a name in `buffer` if its name ends with one of the asker's networks. */
struct tunnel_wish replicas_drop_network(const struct tunnel_view *view,
                                         const struct tunnel_wish *wish,
                                         char buffer[static REPLICA_NAME_SIZE]);
/* The replica that the name means, if the asker may reach it. NULL: none. */
const struct named_vm *replicas_find(const struct tunnel_view *view,
                                     const struct tunnel_wish *wish);
/* The name of an address in the subnet. False: the asker reaches nothing there. */
bool replicas_name_address(const struct tunnel_view *view, const struct tunnel_wish *wish,
                           uint32_t address, char out[static REPLICA_NAME_SIZE]);

#endif
