/*
 * places - where HAProxy finds a port of a VM. See decision 0099. Shell; the loop's thread.
 *
 *   the VM is       its web port                       another port
 *   on this host    the router, or else its host port  the router
 *   on another      that host's HAProxy, or else its   that host's HAProxy, if the host's gossip
 *                   host port                          says that it reaches such ports
 *
 * What has no place here is left to the node's sockets (targets.h).
 */
#ifndef FLY_NODE_NET_PROXY_PLACES_H
#define FLY_NODE_NET_PROXY_PLACES_H

#include "node/cluster/peers/directory.h"
#include "node/platform/apps/core/app_source.h"
#include "node/platform/net/proxy/names.h"
#include "node/platform/net/proxy/proxy_access.h"

struct known_edges;
struct plan_copy;

/* The routes of all domains, which a host knows even if it is no edge. The functions are those of
 * node/platform/domains/domains.h. */
struct route_source {
    uint64_t (*version)(const struct front *f);
    void (*each_port)(struct front *f, const Fly__V1__App *app, uint32_t key,
                      void (*each)(void *user, uint16_t port), void *user);
};

/* Everything is borrowed. */
struct places {
    const struct directory *directory;
    const struct names *names;
    const struct app_source *apps;
    const struct route_source *routes;
    const struct proxy_access *access; /* NULL: this node runs no programs */
};

/* Both fill in `out`, with the VM's name. False: the port has no place. */
bool places_find_web(const struct places *p, const struct named_vm *vm, struct plan_copy *out);
bool places_find_port(const struct places *p, const struct named_vm *vm, uint16_t port,
                      struct plan_copy *out);

/* `edges` and the ports of this host's replicas that they reach through the router, as the text of
 * HAPROXY_REPLICAS_MAP, from malloc. *has_all_routes: it has every port of a routed replica to
 * which a route leads. */
char *places_map(const struct places *p, const struct known_edges *edges, bool *has_all_routes);

#endif
