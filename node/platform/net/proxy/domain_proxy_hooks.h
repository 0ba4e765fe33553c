/*
 * domain_proxy_hooks - what haproxy calls in domain_proxy. Apart from the first two functions, only
 * HAProxy's thread calls them. `dir` is DIR/names, open.
 */
#ifndef FLY_NODE_NET_PROXY_DOMAIN_PROXY_HOOKS_H
#define FLY_NODE_NET_PROXY_DOMAIN_PROXY_HOOKS_H

#include <stdio.h>

#include "node/platform/net/proxy/domain_proxy.h"
#include "node/platform/net/proxy/haproxy_parts.h"

/* Borrows `config`. Writes to the eventfd `wake` when it has new routes. */
struct domain_proxy *domain_proxy_create(const struct haproxy_config *config, int wake);
void domain_proxy_destroy(struct domain_proxy *d);
void domain_proxy_enter(struct domain_proxy *d, enum haproxy_state state);

/* Before a start, and while the previous configuration still exists: chooses the HTTPS listener,
 * and writes the map and the certificates. */
enum fly_status domain_proxy_write(struct domain_proxy *d, int dir, const struct plan *plan,
                                   const struct haproxy_listeners *listeners,
                                   struct fly_error *error);
/* Before the frontend `names`: the sections for TLS passthrough. */
void domain_proxy_put_sections(const struct domain_proxy *d, uint32_t connections_max, FILE *file);
/* In the frontend `names`: the HTTPS listener, and the rules that read a trusted proxy's headers.
 */
void domain_proxy_put_first(const struct domain_proxy *d, FILE *file);
/* There, after txn.host, txn.pool and the forwarding headers are set. */
void domain_proxy_put_last(const struct domain_proxy *d, FILE *file);
/* The part of those rules that sets txn.pool for a domain. */
void domain_proxy_put_routes(const struct domain_proxy *d, FILE *file);
/* In the defaults of the backends that have replicas, and in each of these backends. */
void domain_proxy_put_backend_defaults(const struct domain_proxy *d, FILE *file);
void domain_proxy_put_backend(const struct domain_proxy *d, FILE *file);

bool domain_proxy_needs_reload(struct domain_proxy *d);
/* Brings the running HAProxy up to date. Call it before and after the plan's steps, so that no
 * domain ever leads to a backend that has become another app's. */
void domain_proxy_tell(struct domain_proxy *d, int dir, const struct plan *plan);

#endif
