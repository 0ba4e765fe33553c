/*
 * choose - which VM a name of the private network means for another VM. Pure.
 *
 * A VM may use these names, and the first that fits counts:
 *
 *   1. The names that it links to. They mean its owner's app or VM, or else that of the user who
 *      had the name when the link was made.
 *   2. The processes of its own app. For a Compose service, these are the services in its
 *      networks instead (scope.h): first those of its own app, then those of its owner's others.
 *   3. Its own app, and its owner's apps that link to it.
 *
 * The names of single replicas (replicas.h) precede these. An app's name means its main process,
 * unless the request names a process too.
 */
#ifndef FLY_NODE_NET_TUNNEL_CHOOSE_H
#define FLY_NODE_NET_TUNNEL_CHOOSE_H

#include "node/platform/net/tunnel/view.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "proto/base/status.h"

/* Whether the VM may use the name. It need not lead anywhere yet. */
bool tunnel_knows(const struct tunnel_view *view, const struct tunnel_wish *wish);
/* The addresses at which a routed replica reaches what the name means. Returns their number; 0: its
 * keeper must relay the connections. */
size_t tunnel_addresses(const struct tunnel_view *view, const struct tunnel_wish *wish,
                        uint32_t out[static LINK_ADDRESSES_MAX]);
/* Prefers reachable hosts, and then healthy replicas. `chance`: any number. NULL: none, in words;
 * UNAVAILABLE: a replica is expected soon. */
const struct named_vm *tunnel_choose(const struct tunnel_view *view, const struct tunnel_wish *wish,
                                     uint32_t chance, struct fly_error *error);

#endif
