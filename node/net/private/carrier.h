/*
 * carrier - carries the IP packets of routed replicas between this host's router and other hosts.
 *
 * Each node asks every host with such replicas for its packets, in one stream of Slice.Dial. Like a
 * wire, the carrier drops what it cannot deliver, so connections survive a node's restart. Shell;
 * the loop's thread.
 */
#ifndef FLY_NODE_NET_PRIVATE_CARRIER_H
#define FLY_NODE_NET_PRIVATE_CARRIER_H

#include "node/net/private/owners.h"
#include "node/net/tunnel/tunnel.h"

enum { CARRIER_LOST_MS = 10000 }; /* a host that is away for this long loses its connections */

struct carrier;

/* Both pointers are borrowed. `node->ring` must lead to carrier_move. */
struct carrier *carrier_create(const struct tunnels_config *node, const struct owners *owners);
/* Ends all streams. The device's handle closes in the loop's next turns. */
void carrier_stop(struct carrier *c);
/* After those turns. */
void carrier_destroy(struct carrier *c);

bool carrier_has_device(const struct carrier *c);
/* Takes over the router's device, in place of an earlier one. -1: only closes that one. */
void carrier_take_device(struct carrier *c, int fd);
/* Takes over another host's request for packets. */
void carrier_serve(struct carrier *c, struct rpc_call *call);
/* The owners have changed, so there may be new hosts to ask. */
void carrier_learn(struct carrier *c);
/* Opens streams, and notices absent hosts. Returns whether a host's reachability has changed. */
bool carrier_tick(struct carrier *c, int64_t now_ms);
int64_t carrier_deadline(const struct carrier *c);
/* A stream may have something new. */
void carrier_move(struct carrier *c);
bool carrier_is_lost(const struct carrier *c, uint32_t tag);

#endif
