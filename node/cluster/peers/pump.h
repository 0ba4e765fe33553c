/*
 * pump - moves the bytes of one connection between a socket of this host and a stream of
 * Slice.Dial, both ways. Each side may end its half; a side that breaks off breaks the other.
 *
 * All streams between two nodes share the credit of their connection. So what comes is taken at
 * once, and a program that does not read holds up only its own tunnel: the other side sends no more
 * than was granted to it. Shell; never waits.
 */
#ifndef FLY_NODE_CLUSTER_PEERS_PUMP_H
#define FLY_NODE_CLUSTER_PEERS_PUMP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "fly/v1/slice.pb-c.h"
#include "node/cluster/peers/ends.h"
#include "node/cluster/peers/links.h"
#include "proto/rpc/server.h"

enum {
    PUMP_WINDOW = 262144,
    PUMP_CHUNK =
        30000, /* with what is around it, not yet a piece for which malloc asks the kernel */
};

enum pump_state {
    PUMP_WAITS, /* for either side to tell that there is more */
    PUMP_MORE,  /* there may be more now: others first */
    PUMP_OVER,  /* all has arrived on both sides */
    PUMP_BROKE,
};

/* All zero but for the first members. */
struct pump {
    struct end *socket;
    struct rpc_call *call;      /* the stream as its server has it; NULL: … */
    struct links_stream *there; /* … as its client does */
    uint64_t granted;           /* bytes that the other node takes */
    bool readable;              /* the socket may have something */
    bool socket_ended;          /* it has nothing more, and … */
    bool said;                  /* … the other node knows */
    bool stream_ended;          /* the other node has nothing more, and … */
    bool shut;                  /* … the socket knows */
    bool over;                  /* the server has ended the stream */
    size_t size;                /* of what the stream has not taken */
    uint32_t taken;             /* by the socket, and not granted again yet */
    size_t held;                /* what the socket has not taken: from `first` on */
    size_t first;
    uint8_t chunk[PUMP_CHUNK];
    uint8_t out[PUMP_WINDOW];
};

enum pump_state pump_move(struct pump *p);

#endif
