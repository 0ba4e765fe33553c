/* carrier_parts - the state that carrier.c and carrier_hosts.c share. */
#ifndef FLY_NODE_NET_PRIVATE_CARRIER_PARTS_H
#define FLY_NODE_NET_PRIVATE_CARRIER_PARTS_H

#include "node/platform/net/private/carrier.h"
#include "node/platform/net/private/carrier_process.h"

enum told { TOLD_NOTHING, TOLD_LOST, TOLD_BACK };

struct peer_host {
    struct peer_host *next;
    uint32_t slice;
    bool has_replicas;
    bool serves;
    int64_t away_ms; /* since when; 0: it is there */
    bool lost;
    enum told told;

    bool has_node; /* the carrier has a key or a connection of `node` */
    struct node_id node;
    enum carrier_link link;
    int error;           /* as logged last */
    int64_t unlinked_ms; /* since when this node has tried to connect; 0: it is not trying */
    int64_t retry_ms;
    int64_t pause_ms;
    struct links_stream offer;
    struct carrier_order dial; /* follows when the other node accepts the offer */
};

struct carrier {
    struct carrier_config config;
    struct carrier_process *process; /* NULL: stopped, or the node has no peers */
    struct peer_host *hosts;
    bool routes_sent;
    bool complete;
    int64_t arrivals_until_ms;
    int64_t due_ms;
};

/* Adds the host if it is new. */
struct peer_host *carrier_host(struct carrier *c, uint32_t slice);
/* NULL: gossip lists no node for that host. */
const struct gossip_member *carrier_member(const struct carrier *c, uint32_t slice);

#endif
