/*
 * carrier - tells this host's carrier (node/platform/net/private/daemon.h) with which hosts it
 * exchanges the IP packets of routed replicas, and which addresses each host has. Shell; the loop's
 * thread.
 *
 * Of two hosts, the one with the lower slice makes a key, offers it to the other node in
 * Slice.Dial, and then lets its carrier connect. Only nodes that have proved themselves to each
 * other thus have a connection.
 */
#ifndef FLY_NODE_NET_PRIVATE_CARRIER_H
#define FLY_NODE_NET_PRIVATE_CARRIER_H

#include "node/platform/net/private/owners.h"
#include "node/platform/net/tunnel/tunnel.h"

/* A host whose node is away for this long loses its connections. If its carrier is still connected,
 * that takes CARRIER_ALONE_MS. */
enum { CARRIER_LOST_MS = 10000 };

struct carrier;

/* Pointers and the directory are borrowed. */
struct carrier_config {
    const struct tunnels_config *node; /* its `ring` must lead to carrier_move */
    const struct owners *owners;
    int directory; /* the state directory */
    /* False for a revoked node. Gets `node->user`. */
    bool (*accepts)(void *user, const struct node_id *id);
};

struct carrier *carrier_create(const struct carrier_config *config);
/* The process goes on for the next node, unless `for_good`. Handles close in the loop's next turns.
 */
void carrier_stop(struct carrier *c, bool for_good);
/* After those turns. */
void carrier_destroy(struct carrier *c);

bool carrier_has_device(const struct carrier *c);
/* Takes over the router's device, in place of an earlier one. */
void carrier_take_device(struct carrier *c, int fd);
/* Takes over a socket that has sent CARRIER_MARKER. */
void carrier_take_socket(struct carrier *c, int fd);
/* Takes over another host's Slice.Dial about packets. */
void carrier_serve(struct carrier *c, struct rpc_call *call, struct fly_bytes key);
/* The owners have changed, so there may be new hosts. */
void carrier_learn(struct carrier *c);
/* Connects hosts, and notices absent ones. `complete`: the owners include those of all hosts.
 * Returns whether a host's reachability has changed. */
bool carrier_tick(struct carrier *c, bool complete, int64_t now_ms);
int64_t carrier_deadline(const struct carrier *c);
/* A stream may have something new. */
void carrier_move(struct carrier *c);
bool carrier_is_lost(const struct carrier *c, uint32_t tag);
bool carrier_is_linked(const struct carrier *c, uint32_t tag);
/* "NODE: REASON" for a live host to which this one keeps failing to connect, or else "". */
void carrier_describe_fault(const struct carrier *c, int64_t now_ms, char *out, size_t size);

#endif
