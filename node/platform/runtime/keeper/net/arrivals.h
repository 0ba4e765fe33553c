/*
 * arrivals - notes as use (gate_note_use) the first datagram or connection that reaches a routed
 * replica's program. An attempt that nothing accepts is no use, so a failed upgrade of a database
 * can be undone although its clients kept trying. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_ARRIVALS_H
#define FLY_NODE_RUNTIME_KEEPER_NET_ARRIVALS_H

#include "node/platform/runtime/keeper/net/inside.h"

struct arrivals {
    struct loop *loop;
    const struct inside *inside;
    struct loop_watch tcp;
    struct loop_watch udp;
};

void arrivals_init(struct arrivals *a, struct loop *loop, const struct inside *inside);
/* Before packets can reach the VM. A VM that cannot be watched counts as used. */
void arrivals_open(struct arrivals *a);
/* The VM has ended. */
void arrivals_shut(struct arrivals *a);

#endif
