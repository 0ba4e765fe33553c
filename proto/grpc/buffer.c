/*
 * buffer - message buffers, within memory limits for each connection and for the listener. Small
 * buffers do not count, so small calls still work when large ones have reached a limit.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/grpc/parts.h"

enum {
    UNCOUNTED = 4 << 10,
    CONNECTION_MEMORY_MAX = 64 << 20,
    MEMORY_MAX = 256 << 20,
    UNVERIFIED_MEMORY_MAX = MEMORY_MAX / 4, /* the rest is reserved for valid tokens */
};

static size_t cost(size_t capacity)
{
    return capacity > UNCOUNTED ? capacity : 0;
}

static bool charge(struct grpc_call *call, size_t size)
{
    struct grpc_connection *c = call->connection;
    size_t limit = call->verified ? MEMORY_MAX : UNVERIFIED_MEMORY_MAX;

    if (size == 0) {
        return true;
    }
    if (c->memory + size > CONNECTION_MEMORY_MAX) {
        return false;
    }
    if (atomic_fetch_add(&c->listener->memory, size) + size > limit) {
        (void)atomic_fetch_sub(&c->listener->memory, size);
        return false;
    }
    c->memory += size;
    return true;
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
        if (!charge(call, cost(capacity) - cost(buffer->capacity))) {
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
    size_t charged = cost(buffer->capacity);

    if (charged > 0) {
        call->connection->memory -= charged;
        (void)atomic_fetch_sub(&call->connection->listener->memory, charged);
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
