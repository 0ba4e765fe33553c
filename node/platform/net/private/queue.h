/*
 * queue - the frames that wait for one host, each behind its prefix
 * (node/platform/net/private/packet.h). Pure, but for the heap.
 */
#ifndef FLY_NODE_NET_PRIVATE_QUEUE_H
#define FLY_NODE_NET_PRIVATE_QUEUE_H

#include "node/platform/net/private/packet.h"

enum { QUEUE_SIZE = 1 << 20 }; /* a longer queue would only add delay */

/* Initially all zero. */
struct queue {
    uint8_t *bytes; /* allocated with the first frame */
    size_t start;
    size_t end;
};

/* Drops a frame that does not fit. */
void queue_add(struct queue *q, struct fly_bytes frame);
/* Valid until the next change. */
struct fly_bytes queue_waiting(const struct queue *q);
void queue_remove(struct queue *q, size_t size);
void queue_fini(struct queue *q);

#endif
