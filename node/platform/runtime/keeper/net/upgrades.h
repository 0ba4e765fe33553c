/*
 * upgrades - remembers which connections of a VM have left HTTP, as a WebSocket does. Shell.
 *
 * The kernel's counters cannot tell a WebSocket whose client spoke last, such as with a pong, from
 * a persistent connection with an unanswered request. A packet socket therefore receives the start
 * of each response with status 101. Its filter drops all other packets in the kernel.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_UPGRADES_H
#define FLY_NODE_RUNTIME_KEEPER_NET_UPGRADES_H

#include <linux/inet_diag.h>
#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/net/inside.h"

/* The packet socket of one device. */
struct upgrades_tap {
    struct upgrades *upgrades;
    struct loop_watch packets;
};

/* Initially all zero. */
struct upgrades {
    struct loop *loop; /* NULL: it is closed */
    struct upgrades_tap relayed;
    struct upgrades_tap routed;
    int diag;          /* a sock_diag socket in the VM's network */
    uint32_t *cookies; /* a ring of the latest upgraded sockets; NULL: there was none yet */
    uint64_t count;    /* of all upgrades */
};

/* After a failure, no connection counts as upgraded, so a drain only waits longer. */
void upgrades_open(struct upgrades *u, struct loop *loop, const struct inside *inside);
void upgrades_close(struct upgrades *u);
bool upgrades_include(const struct upgrades *u, const struct inet_diag_sockid *socket);

#endif
