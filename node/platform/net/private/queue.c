#include "node/platform/net/private/queue.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

void queue_add(struct queue *q, struct fly_bytes frame)
{
    const size_t needed = PACKET_PREFIX_SIZE + frame.size;

    q->bytes = q->bytes != NULL ? q->bytes : malloc(2 * (size_t)QUEUE_SIZE);
    if (q->bytes == NULL || q->end - q->start + needed > QUEUE_SIZE) {
        return;
    }
    if (q->start > QUEUE_SIZE) {
        memmove(q->bytes, q->bytes + q->start, q->end - q->start);
        q->end -= q->start;
        q->start = 0;
    }
    packet_put_prefix(q->bytes + q->end, frame.size);
    memcpy(q->bytes + q->end + PACKET_PREFIX_SIZE, frame.data, frame.size);
    q->end += needed;
}

struct fly_bytes queue_waiting(const struct queue *q)
{
    return (struct fly_bytes){q->bytes != NULL ? q->bytes + q->start : NULL, q->end - q->start};
}

void queue_remove(struct queue *q, size_t size)
{
    FLY_CHECK(size <= q->end - q->start);
    q->start += size;
    if (q->start == q->end) {
        q->start = q->end = 0;
    }
}

void queue_fini(struct queue *q)
{
    free(q->bytes);
    *q = (struct queue){.bytes = NULL};
}
