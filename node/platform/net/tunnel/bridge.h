/*
 * bridge - moves bytes between two sockets of this host. It serves the clients of a published port
 * when the VM's keeper is older than 0.13.0 and cannot take their sockets over. Shell; never waits.
 */
#ifndef FLY_NODE_NET_TUNNEL_BRIDGE_H
#define FLY_NODE_NET_TUNNEL_BRIDGE_H

#include "node/cluster/peers/pump.h"

struct bridge_way {
    size_t size;
    size_t sent;
    bool ended;
    uint8_t buffer[PUMP_CHUNK];
};

/* All zero but for `ends`. */
struct bridge {
    struct end *ends[2];
    struct bridge_way ways[2]; /* from each end to the other */
};

/* Call it at first, and whenever an end is ready. It never returns PUMP_MORE. */
enum pump_state bridge_move(struct bridge *bridge);

#endif
