/*
 * mdns - one edge's multicast DNS responder for the names of apps (RFC 6762).
 *
 * Every edge on a link probes for every name and can answer with its own address. No election
 * takes place: each edge waits for its own delay, and stays silent if a sibling (another edge of
 * the cluster) has answered by then. Records expire after MDNS_TTL_S, so a dead edge is forgotten
 * within that time. An app cannot be renamed, so after a conflict the responder stays silent about
 * the name and probes again later.
 *
 * Pure: no clock, no socket, no heap.
 */
#ifndef FLY_NODE_NET_LAN_MDNS_H
#define FLY_NODE_NET_LAN_MDNS_H

#include "node/platform/net/lan/mdns_packet.h"

enum {
    MDNS_NAMES_MAX = 16384,
    MDNS_SIBLINGS_MAX = 1024,
    MDNS_UNICASTS_MAX = 64, /* replies that wait for the delay; further queries are dropped */
    MDNS_TTL_S = 10,
    MDNS_PROBES = 3,
    MDNS_PROBE_MS = 250,
    MDNS_RETRY_MS = 30000, /* after a conflict */
};

enum mdns_state {
    MDNS_ABSENT, /* this edge does not publish the name */
    MDNS_PROBING,
    MDNS_ANSWERED,
    MDNS_CONFLICT, /* another device has the name */
};

struct mdns_name {
    char label[MDNS_LABEL_SIZE];
};

/* Where a packet comes from or goes to. As a destination, port 0 means the multicast group. */
struct mdns_peer {
    struct mdns_address address;
    uint16_t port;
    bool on_link; /* the address is in this edge's subnet */
};

struct mdns;

/* Called when a name enters the state MDNS_CONFLICT. */
typedef void mdns_conflict(void *user, const char *label, const struct mdns_address *rival);

size_t mdns_size(void);
/* `memory` has mdns_size() zeroed bytes, of which only those for existing names are touched. */
struct mdns *mdns_init(void *memory, const struct mdns_address *own, mdns_conflict *conflict,
                       void *user);

/* Replaces the names, which are lower case, sorted by strcmp and distinct. Names past
 * MDNS_NAMES_MAX stay absent. O(names). */
void mdns_set_names(struct mdns *m, const struct mdns_name *names, uint32_t count, int64_t now_ms);
/* Replaces the addresses of the cluster's other nodes, and this edge's delay before it answers. */
void mdns_set_siblings(struct mdns *m, const struct mdns_address *siblings, uint32_t count,
                       int64_t delay_ms, int64_t now_ms);
/* The link came up: all names are probed again, beginning at `start_ms`. */
void mdns_restart(struct mdns *m, int64_t start_ms);

void mdns_receive(struct mdns *m, const struct mdns_peer *from, struct fly_bytes packet,
                  int64_t now_ms);
/* The size of the next packet to send; 0: none is due before mdns_deadline. */
size_t mdns_next(struct mdns *m, int64_t now_ms, struct mdns_peer *to,
                 uint8_t out[static MDNS_SEND_MAX]);
int64_t mdns_deadline(const struct mdns *m);

enum mdns_state mdns_find(const struct mdns *m, const char *label);

#endif
