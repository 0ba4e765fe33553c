/*
 * flows - the TCP connections between this host and others, so that those to a lost host can be
 * reset. A program that only waits for data would otherwise wait for ever. Pure.
 */
#ifndef FLY_NODE_NET_PRIVATE_FLOWS_H
#define FLY_NODE_NET_PRIVATE_FLOWS_H

#include "node/platform/net/private/packet.h"

enum { FLOWS_MAX = 32768 }; /* beyond this, a new connection may replace another */

struct flow {
    uint32_t slice; /* of the other host; 0: the entry is free */
    uint32_t near;
    uint32_t far;
    uint16_t near_port;
    uint16_t far_port;
    uint32_t near_expects;
    uint32_t far_expects;
    bool reset; /* the near end is, and the far end does not know */
};

/* Initially all zero. */
struct flows {
    struct flow list[FLOWS_MAX];
};

typedef void flows_send(void *user, struct fly_bytes frame);

void flows_note(struct flows *all, uint32_t slice, const struct packet_head *head, bool outgoing);
/* The host is lost: sends a reset to each near end. */
void flows_reset(struct flows *all, uint32_t slice, flows_send *send, void *user);
/* The host is back: sends a probe to the far end of each connection that was reset. The answer to
 * the probe makes the near end's kernel reset the far end too. */
void flows_probe(struct flows *all, uint32_t slice, flows_send *send, void *user);

#endif
