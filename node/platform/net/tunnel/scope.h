/*
 * scope - the names and ports that the services of Compose projects have for each other. Pure.
 *
 * A service reaches every port of the services that share a network with it. Everyone else reaches
 * only the ports that a service publishes, and its `link_ports`.
 */
#ifndef FLY_NODE_NET_TUNNEL_SCOPE_H
#define FLY_NODE_NET_TUNNEL_SCOPE_H

#include <stdbool.h>
#include <stdint.h>

#include "fly/v1/apps.pb-c.h"

/* Whether `name` means the process for the asking service. Both apps have the same owner. */
bool scope_means(const Fly__V1__Service *asker, const char *name, const Fly__V1__AppProcess *p);
/* A process of the app that `name` means; NULL: there is none. `app` may be NULL. */
const Fly__V1__AppProcess *scope_find(const Fly__V1__App *app, const Fly__V1__Service *asker,
                                      const char *name);
/* Whether the process is open on this port to those outside its networks. `port` 0: on any. */
bool scope_publishes(const Fly__V1__AppProcess *p, uint32_t port, bool udp);
/* Whether a stable or published port leads to this port of the process that has the process_key.
 * `app` may be NULL. */
bool scope_edges_serve(const Fly__V1__App *app, uint32_t key, uint32_t port, bool udp);

#endif
