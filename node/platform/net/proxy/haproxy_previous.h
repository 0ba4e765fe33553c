/*
 * haproxy_previous - what the HAProxy of the previous node still offers to edges on other hosts.
 * The next node gossips this until its own HAProxy serves, or those edges would do without TLS.
 */
#ifndef FLY_NODE_NET_PROXY_HAPROXY_PREVIOUS_H
#define FLY_NODE_NET_PROXY_HAPROXY_PREVIOUS_H

#include "node/platform/net/proxy/haproxy.h"
#include "node/platform/net/proxy/known_edges.h"

/* A line of HAPROXY_REPLICAS_MAP. No request matches it, because their keys have no hyphen. */
#define HAPROXY_ALL_ROUTES "all-routes yes\n"

struct haproxy_previous {
    uint16_t hosts_port; /* 0: no such HAProxy listens */
    bool has_all_routes;
    struct known_edges edges; /* even if that HAProxy has ended; the caller owns them */
};

/* Before haproxy_want. */
struct haproxy_previous haproxy_find_previous(const struct haproxy_config *config);

#endif
