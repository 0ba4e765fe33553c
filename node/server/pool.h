/*
 * pool - memory for the parts of one message, freed all at once.
 */
#ifndef FLY_NODE_SERVER_POOL_H
#define FLY_NODE_SERVER_POOL_H

#include <protobuf-c/protobuf-c.h>

/* All zero: empty. */
struct pool {
    struct pool_block *blocks;
};

/* Zeroed, and never NULL. */
void *pool_take(struct pool *pool, size_t count, size_t size);
/* An initialised message of this type. */
void *pool_message(struct pool *pool, const ProtobufCMessageDescriptor *type);
char *pool_text(struct pool *pool, const char *text);
void pool_free(struct pool *pool);

/* A deep copy, for message_free. */
void *message_copy(const ProtobufCMessage *message);
/* NULL is allowed. */
void message_free(void *message);

#endif
