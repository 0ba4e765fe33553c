/*
 * dns_forward - passes one DNS query to the host's name servers, from the host's network, or to a
 * container's own servers, from the VM's network. A container so reaches nothing new through DNS.
 *
 * The servers are asked in order. The next one is asked when a server fails, refuses or is slow; a
 * slow server's answer still counts. resolv.conf is read for each query. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_DNS_FORWARD_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_DNS_FORWARD_H

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/net/inside.h"
#include "node/platform/runtime/keeper/private_net/host_resolver.h"

struct dns_forward;

/* Called once, never at once. `reply` is borrowed, and empty if no server answered. The callee ends
 * the forward. */
typedef void dns_forward_done(void *user, struct fly_bytes reply);

/* `query` has at least a header, and is borrowed until the forward ends. */
struct dns_forward *dns_forward_start(struct loop *loop, struct fly_bytes query, bool tcp,
                                      dns_forward_done *done, void *user);
/* The same with the servers of host_resolver_given(). `inside` is borrowed too; NULL means the
 * host's network. */
struct dns_forward *dns_forward_start_inside(struct loop *loop, const struct inside *inside,
                                             const struct host_resolver *given,
                                             struct fly_bytes query, bool tcp,
                                             dns_forward_done *done, void *user);
/* NULL is allowed. */
void dns_forward_end(struct dns_forward *forward);

#endif
