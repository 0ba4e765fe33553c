/*
 * buffer - message buffers, within memory limits for each connection, each user and the listener.
 * Small buffers do not count, so small calls still work when large ones have reached a limit.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/grpc/parts.h"

enum {
    UNCOUNTED = 4 << 10,
    CONNECTION_MEMORY_MAX = 64 << 20,
    USER_MEMORY_MAX = 96 << 20,
    UNVERIFIED_MEMORY_MAX = 64 << 20, /* of all calls whose token is not accepted, or not yet */
    MEMORY_MAX = 256 << 20,
};

_Static_assert(USER_MEMORY_MAX + UNVERIFIED_MEMORY_MAX < MEMORY_MAX, "one user leaves room");

/* What the buffers of one holder take, on all connections. */
struct grpc_share {
    struct fly_list node;
    uint64_t holder;
    size_t memory;
};

/* With the lock. A new share must be charged at once. */
static struct grpc_share *share_of(struct grpc_listener *listener, uint64_t holder)
{
    for (struct fly_list *at = listener->shares.next; at != &listener->shares; at = at->next) {
        struct grpc_share *share = FLY_CONTAINER(at, struct grpc_share, node);
        if (share->holder == holder) {
            return share;
        }
    }
    struct grpc_share *share = calloc(1, sizeof *share);
    FLY_CHECK(share != NULL);
    share->holder = holder;
    fly_list_append(&listener->shares, &share->node);
    return share;
}

/* With the lock. */
static void refund(struct grpc_connection *c, struct grpc_share *share, size_t size)
{
    c->memory -= size;
    c->listener->memory -= size;
    share->memory -= size;
    if (share->memory == 0) {
        fly_list_drop(&share->node);
        free(share);
    }
}

/* Charges the call's present holder for the whole buffer at this capacity. */
static bool charge(struct grpc_call *call, struct grpc_buffer *buffer, size_t capacity)
{
    struct grpc_connection *c = call->connection;
    const size_t before = buffer->share != NULL ? buffer->capacity : 0;
    const size_t most = call->holder != 0 ? USER_MEMORY_MAX : UNVERIFIED_MEMORY_MAX;

    (void)pthread_mutex_lock(&c->listener->memory_lock);
    struct grpc_share *share = share_of(c->listener, call->holder);
    c->memory += capacity;
    c->listener->memory += capacity;
    share->memory += capacity;
    const bool fits = c->memory - before <= CONNECTION_MEMORY_MAX &&
                      c->listener->memory - before <= MEMORY_MAX &&
                      share->memory - (share == buffer->share ? before : 0) <= most;
    if (!fits) {
        refund(c, share, capacity);
    } else if (before > 0) {
        refund(c, buffer->share, before);
    }
    (void)pthread_mutex_unlock(&c->listener->memory_lock);
    if (fits) {
        buffer->share = share;
    }
    return fits;
}

uint8_t *grpc_buffer_extend(struct grpc_call *call, struct grpc_buffer *buffer, size_t size)
{
    if (buffer->size + size > buffer->capacity && buffer->start > 0) {
        buffer->size -= buffer->start;
        memmove(buffer->data, buffer->data + buffer->start, buffer->size);
        buffer->start = 0;
    }
    if (buffer->size + size > buffer->capacity) {
        size_t capacity = buffer->size + buffer->size / 2 + size;
        if (capacity > UNCOUNTED && !charge(call, buffer, capacity)) {
            return NULL;
        }
        uint8_t *larger = realloc(buffer->data, capacity);
        FLY_CHECK(larger != NULL);
        buffer->data = larger;
        buffer->capacity = capacity;
    }
    buffer->size += size;
    return buffer->data + buffer->size - size;
}

void grpc_buffer_clear(struct grpc_call *call, struct grpc_buffer *buffer)
{
    struct grpc_connection *c = call->connection;

    if (buffer->share != NULL) {
        (void)pthread_mutex_lock(&c->listener->memory_lock);
        refund(c, buffer->share, buffer->capacity);
        (void)pthread_mutex_unlock(&c->listener->memory_lock);
    }
    free(buffer->data);
    *buffer = (struct grpc_buffer){.data = NULL};
}

void grpc_buffer_consume(struct grpc_call *call, struct grpc_buffer *buffer, size_t size)
{
    buffer->start += size;
    if (buffer->start == buffer->size) {
        grpc_buffer_clear(call, buffer);
    }
}
