/*
 * wake - wakes a routed replica with the first packet of a connection.
 *
 * The router sends those packets, and all datagrams, to a device of the keeper. The keeper returns
 * them once the gate is open. The rest of a connection stays in the kernel. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_WAKE_H
#define FLY_NODE_RUNTIME_KEEPER_NET_WAKE_H

#include "node/platform/runtime/keeper/base/gate.h"
#include "node/platform/runtime/keeper/net/host_router.h"

struct wake {
    struct loop *loop;
    struct gate *gate;

    struct loop_watch device;
    uint32_t index; /* of that device */
    struct gate_wait wait;
    struct fly_list held;
    size_t held_bytes;
};

/* The members before `device` are set, and the others are zero. False: errno. */
bool wake_open(struct wake *wake, const struct host_router *router, uint32_t address);

#endif
