/*
 * passthrough - takes from HAProxy the connections of domains with TLS passthrough, and hands each
 * to a replica like a client of a published port.
 *
 * A connection begins with a PROXY header, which names the visitor's address and the target
 * (node/platform/net/proxy/domain_proxy_tls.c). Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PORTS_PASSTHROUGH_H
#define FLY_NODE_NET_PORTS_PASSTHROUGH_H

#include "node/platform/net/ports/ports.h"

struct passthrough;

/* Borrows `config`. */
struct passthrough *passthrough_create(const struct ports_config *config);
/* Its memory is freed in the loop's next turns. NULL is fine. */
void passthrough_close(struct passthrough *p);

/* Listens once a domain needs that. Connections wait in the socket's queue until `accepts`. */
void passthrough_tick(struct passthrough *p, bool accepts, int64_t now_ms);
int64_t passthrough_deadline(const struct passthrough *p);
/* As ports_take_connections. */
void passthrough_take_connections(struct passthrough *p,
                                  void (*each)(void *user, const char *app, const char *owner,
                                               uint32_t count),
                                  void *user);

#endif
