/*
 * door_pool - in-process channels to an RPC server, shared by all calls that present the same
 * token. The nng and gRPC listeners relay calls over these channels, so the server applies the same
 * authentication, permissions and limits as on its own port. Shell; any thread.
 */
#ifndef FLY_PROTO_GATEWAY_DOOR_POOL_H
#define FLY_PROTO_GATEWAY_DOOR_POOL_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/list.h"
#include "proto/rpc/channel.h"

struct door_pool;
struct door_token;

enum {
    DOOR_POOL_OPENING_MAX = 64, /* channels whose token the server has not accepted yet */
    DOOR_POOL_CALLS_MAX = 192,  /* per channel: cancelled calls occupy the server's other slots */
    DOOR_POOL_CHANNELS_PER_TOKEN = 8,
};

struct door_pool_config {
    const char *server; /* inproc://NAME; copied */
    const char *agent;  /* borrowed */
    uint32_t channels_max;
};

/* One call's use of a channel. The caller sets `ready` and owns the memory. */
struct door_lease {
    /* Runs once, on any thread, and must not block. `refusal` is NULL if `channel` is open. In both
     * cases the lease must be released, here or later. */
    void (*ready)(struct door_lease *lease, const struct rpc_reply *refusal);
    struct rpc_channel *channel;
    struct door_token *token;
    struct fly_list node;
};

struct door_client {
    const char *token;  /* empty: unauthenticated */
    const char *remote; /* as transport_remote formats it */
    bool may_open;      /* false: use only a channel that exists */
    bool opened;        /* out: a new channel was needed */
};

struct door_pool *door_pool_create(const struct door_pool_config *config);
/* FLY_OK: `ready` will run, possibly before this function returns. RESOURCE_EXHAUSTED: it will not.
 */
enum fly_status door_pool_acquire(struct door_pool *pool, struct door_client *client,
                                  struct door_lease *lease, struct fly_error *error);
/* Whom the lease's token counts for (reserve_holder). It is proven once the channel is open. */
uint64_t door_pool_holder(const struct door_lease *lease);
/* Close the lease's stream first, if it has one. */
void door_pool_release(struct door_lease *lease);
/* Cancels all unary calls, waits until every lease is released, and frees the pool. All streams
 * must be closed, and no lease may be acquired any more. Never on a thread of proto/rpc. */
void door_pool_destroy(struct door_pool *pool);

/* Explains a status of rpc_channel_start to the client. */
const char *door_pool_explain(enum fly_status status);

#endif
