#include "node/server/pool.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

struct pool_block {
    struct pool_block *next;
    _Alignas(16) uint8_t bytes[];
};

void *pool_take(struct pool *pool, size_t count, size_t size)
{
    struct pool_block *block = calloc(1, sizeof *block + count * size);

    FLY_CHECK(block != NULL);
    block->next = pool->blocks;
    pool->blocks = block;
    return block->bytes;
}

void *pool_message(struct pool *pool, const ProtobufCMessageDescriptor *type)
{
    void *message = pool_take(pool, 1, type->sizeof_message);

    protobuf_c_message_init(type, message);
    return message;
}

char *pool_text(struct pool *pool, const char *text)
{
    const size_t size = strlen(text) + 1;

    return memcpy(pool_take(pool, 1, size), text, size);
}

void pool_free(struct pool *pool)
{
    while (pool->blocks != NULL) {
        struct pool_block *block = pool->blocks;
        pool->blocks = block->next;
        free(block);
    }
}

void *message_copy(const ProtobufCMessage *message)
{
    uint8_t *packed = malloc(protobuf_c_message_get_packed_size(message) + 1);

    FLY_CHECK(packed != NULL);
    const size_t size = protobuf_c_message_pack(message, packed);
    ProtobufCMessage *copy = protobuf_c_message_unpack(message->descriptor, NULL, size, packed);
    FLY_CHECK(copy != NULL);
    explicit_bzero(packed, size); /* a message may contain secrets */
    free(packed);
    return copy;
}

void message_free(void *message)
{
    if (message != NULL) {
        protobuf_c_message_free_unpacked(message, NULL);
    }
}
