/* ingress_parts - what ingress.c and ingress_urls.c share. */
#ifndef FLY_NODE_NET_PROXY_INGRESS_PARTS_H
#define FLY_NODE_NET_PROXY_INGRESS_PARTS_H

#include "node/platform/net/proxy/ingress.h"

struct ingress {
    struct ingress_config config;
    struct haproxy *haproxy;
    uint64_t version; /* of the table, that HAProxy has */
    uint64_t apps_version;
    uint64_t targets_version;
    uint64_t places_version;
    bool has_map; /* HAProxy has been given the ports of this host's replicas */
    bool serves_routes;
    uint16_t expected_hosts_port;
    struct known_edges edges;
    uint64_t *http2_vms; /* of the last collect() */
    uint32_t http2_count;
    bool begun;
    int64_t since_ms;
    bool moved;      /* hosts may have */
    int64_t tell_ms; /* not before */
};

/* Whose the name is, whatever VM has it; NULL: nobody's. */
const char *ingress_reserved(const struct ingress *i, const char *name);
/* Whether HAProxy has not been told of a change yet. */
bool ingress_is_outdated(const struct ingress *i);

#endif
