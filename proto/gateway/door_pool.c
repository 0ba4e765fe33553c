/*
 * door_pool - the first call with a token opens a channel, which stays open for later calls until
 * another token needs its place. Only a token that the server has accepted can evict a channel.
 *
 * An entry is freed when its channel was released and has made its last callback, and no lease
 * refers to it, in any order. Only door_pool_destroy releases a channel that has leases.
 */
#include "proto/gateway/door_pool.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.pb-c.h"
#include "proto/auth/reserve.h"
#include "proto/auth/token_chain.h"
#include "proto/base/check.h"
#include "proto/rpc/transport.h"

enum { NAME_SIZE = 32, OUT_MAX = 16 << 20 };

struct door_pool {
    char server[TRANSPORT_URL_SIZE];
    const char *agent;
    uint32_t channels_max;

    pthread_mutex_t lock; /* all below, and the entries */
    pthread_cond_t changed;
    struct fly_list tokens; /* most recently used first */
    uint32_t open;          /* of `tokens` */
    uint32_t opening;       /* of `tokens` */
    uint32_t count;         /* entries that are not freed */
};

struct door_token {
    struct door_pool *pool;
    struct fly_list node;    /* unlinked: no call may begin here any more */
    uint8_t name[NAME_SIZE]; /* a hash, so that the lookup time reveals nothing about the token */
    struct rpc_channel *channel;
    struct fly_list waiting; /* leases that were acquired before the channel was open */
    uint64_t holder;         /* see reserve_holder */
    uint32_t calls;
    bool open;
    bool told; /* the channel has made its last callback */
    bool released;
};

/* --- the end; all with the lock, which `settle` gives back --- */

static void unlist(struct door_token *token)
{
    if (!fly_list_empty(&token->node)) {
        fly_list_drop(&token->node);
        *(token->open ? &token->pool->open : &token->pool->opening) -= 1;
    }
}

static void settle(struct door_token *token)
{
    struct door_pool *pool = token->pool;
    bool release = fly_list_empty(&token->node) && token->calls == 0 && !token->released;
    struct rpc_channel *channel = token->channel;

    token->released = token->released || release;
    bool over = token->released && token->told && token->calls == 0;
    if (over) {
        pool->count--;
        (void)pthread_cond_broadcast(&pool->changed);
    }
    (void)pthread_mutex_unlock(&pool->lock);
    if (release) {
        rpc_channel_release(channel);
    }
    if (over) {
        free(token);
    }
}

static void on_closed(void *user)
{
    struct door_token *token = user;

    (void)pthread_mutex_lock(&token->pool->lock);
    unlist(token);
    token->told = true;
    settle(token);
}

/* The server is stopping, and waits until all its connections are closed. */
static void on_going_away(void *user)
{
    struct door_token *token = user;

    (void)pthread_mutex_lock(&token->pool->lock);
    unlist(token);
    settle(token);
}

uint64_t door_pool_holder(const struct door_lease *lease)
{
    return lease->token->holder;
}

void door_pool_release(struct door_lease *lease)
{
    struct door_token *token = lease->token;
    struct door_pool *pool = token->pool;

    (void)pthread_mutex_lock(&pool->lock);
    if (--token->calls == 0 && token->open && pool->open > pool->channels_max) {
        unlist(token);
    }
    settle(token);
}

/* --- the beginning --- */

/* With the lock: the least recently used channel without calls, or NULL. */
static struct door_token *find_idle(struct door_pool *pool)
{
    for (struct fly_list *at = pool->tokens.prev; at != &pool->tokens; at = at->prev) {
        struct door_token *token = FLY_CONTAINER(at, struct door_token, node);
        if (token->open && token->calls == 0) {
            return token;
        }
    }
    return NULL;
}

static void evict(struct door_pool *pool)
{
    (void)pthread_mutex_lock(&pool->lock);
    struct door_token *idle = pool->open > pool->channels_max ? find_idle(pool) : NULL;
    if (idle != NULL) {
        unlist(idle);
        settle(idle);
    } else {
        (void)pthread_mutex_unlock(&pool->lock);
    }
}

static void on_opened(void *user, struct rpc_channel *channel, struct rpc_reply *refusal)
{
    static const struct rpc_reply closed = {
        .status = FLY_UNAVAILABLE, .text = "the edge is not accepting calls right now: try again"};
    struct door_token *token = user;
    struct door_pool *pool = token->pool;
    /* without details, the text describes the in-process socket, which means nothing to clients */
    bool mute = refusal != NULL && refusal->status == FLY_UNAVAILABLE && refusal->detail.size == 0;
    const struct rpc_reply *why = mute ? &closed : refusal;
    struct fly_list waiting;

    fly_list_init(&waiting);
    (void)pthread_mutex_lock(&pool->lock);
    token->channel = channel;
    if (refusal != NULL) {
        token->told = true;
        unlist(token);
    } else if (token->released) {
        why = &closed;
    } else {
        token->open = true;
        pool->opening--;
        pool->open++;
    }
    while (!fly_list_empty(&token->waiting)) { /* each lease keeps the entry and the pool alive */
        struct fly_list *node = token->waiting.next;
        fly_list_drop(node);
        fly_list_append(&waiting, node);
    }
    settle(token);
    if (why == NULL) {
        evict(pool);
    }
    while (!fly_list_empty(&waiting)) {
        struct door_lease *lease = FLY_CONTAINER(waiting.next, struct door_lease, node);
        fly_list_drop(&lease->node);
        lease->channel = why == NULL ? channel : NULL;
        lease->ready(lease, why);
    }
}

/* on_opened gets the result. */
static struct rpc_channel *open_channel(struct door_token *token, const struct door_client *client)
{
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;
    uint8_t packed[RPC_HELLO_MAX];
    struct rpc_channel *channel = NULL;
    struct rpc_reply refusal = {.status = FLY_UNAUTHENTICATED, .text = "the token is too long"};
    struct fly_error error;

    hello.token = (char *)(uintptr_t)client->token;
    hello.agent = (char *)(uintptr_t)token->pool->agent;
    hello.remote = (char *)(uintptr_t)client->remote;
    if (fly__v1__hello__get_packed_size(&hello) <= sizeof packed) {
        const struct rpc_channel_config config = {
            .url = token->pool->server,
            .hello = {packed, fly__v1__hello__pack(&hello, packed)},
            .user = token,
            .closed = on_closed,
            .going_away = on_going_away,
            .out_max = OUT_MAX,
            /* clients share the channel, so a stalled stream may exhaust only its own window */
            .conn_window = INT32_MAX / 2,
        };
        refusal.status = rpc_channel_start_open(&channel, &config, on_opened, token, &error);
        explicit_bzero(packed, sizeof packed);
        if (refusal.status != FLY_OK) {
            (void)fly_copy_string(refusal.text, sizeof refusal.text, error.text);
        }
    }
    if (refusal.status != FLY_OK) {
        on_opened(token, NULL, &refusal);
    }
    return channel;
}

/* With the lock: a channel of this token that can take a call. *full counts the others. */
static struct door_token *find(struct door_pool *pool, const uint8_t name[static NAME_SIZE],
                               uint32_t *full)
{
    for (struct fly_list *at = pool->tokens.next; at != &pool->tokens; at = at->next) {
        struct door_token *token = FLY_CONTAINER(at, struct door_token, node);
        if (memcmp(token->name, name, NAME_SIZE) != 0) {
            continue;
        }
        if (token->calls < DOOR_POOL_CALLS_MAX) {
            return token;
        }
        (*full)++;
    }
    return NULL;
}

/* The claims are not verified, but the server closes a channel whose token is forged. */
static struct token_claims claims_of(const char *token)
{
    struct token_claims claims = {.subject = ""};

    (void)token_claims_peek(token, &claims);
    return claims;
}

/* With the lock. Channels that open at once can exceed the limit, so the reserve follows those. */
static bool has_reserve(struct door_pool *pool, const char *token)
{
    const struct token_claims claims = claims_of(token);
    const uint64_t holder = reserve_holder(claims.subject, claims.scopes, token);
    uint32_t own = 0;

    if (token[0] != '\0' && claims.subject[0] == '\0') {
        return false; /* malformed; a health check has no token, and may use the reserve */
    }
    for (struct fly_list *at = pool->tokens.next; at != &pool->tokens; at = at->next) {
        own += FLY_CONTAINER(at, struct door_token, node)->holder == holder;
    }
    return reserve_admits(pool->channels_max + DOOR_POOL_OPENING_MAX, pool->open + pool->opening,
                          own, claims.scopes);
}

/* With the lock: why no channel can be opened, or NULL. */
static const char *limit_reached(struct door_pool *pool, const struct door_client *client,
                                 uint32_t full)
{
    if (full >= DOOR_POOL_CHANNELS_PER_TOKEN) {
        return door_pool_explain(FLY_RESOURCE_EXHAUSTED);
    }
    if (!client->may_open || pool->opening >= DOOR_POOL_OPENING_MAX) {
        return "too many new tokens at once: try again in a moment";
    }
    if (pool->open >= pool->channels_max && find_idle(pool) == NULL &&
        !has_reserve(pool, client->token)) {
        return "too many different tokens have calls in progress: try again in a moment";
    }
    return NULL;
}

/* With the lock. The thread that opens the channel counts as a call. */
static struct door_token *make(struct door_pool *pool, const uint8_t name[static NAME_SIZE],
                               const char *text)
{
    struct door_token *token = calloc(1, sizeof *token);
    const struct token_claims claims = claims_of(text);

    FLY_CHECK(token != NULL);
    token->pool = pool;
    token->holder = reserve_holder(claims.subject, claims.scopes, text);
    token->calls = 1;
    memcpy(token->name, name, NAME_SIZE);
    fly_list_init(&token->node);
    fly_list_init(&token->waiting);
    pool->opening++;
    pool->count++;
    return token;
}

enum fly_status door_pool_acquire(struct door_pool *pool, struct door_client *client,
                                  struct door_lease *lease, struct fly_error *error)
{
    uint8_t name[NAME_SIZE];
    uint32_t full = 0;

    FLY_CHECK(crypto_generichash(name, sizeof name, (const uint8_t *)client->token,
                                 strlen(client->token), NULL, 0) == 0);
    (void)pthread_mutex_lock(&pool->lock);
    struct door_token *token = find(pool, name, &full);
    const char *limit = token == NULL ? limit_reached(pool, client, full) : NULL;
    client->opened = token == NULL && limit == NULL;
    if (limit != NULL) {
        (void)pthread_mutex_unlock(&pool->lock);
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "%s", limit);
    }
    token = token != NULL ? token : make(pool, name, client->token);
    fly_list_drop(&token->node);
    fly_list_prepend(&pool->tokens, &token->node);
    token->calls++;
    lease->token = token;
    lease->channel = token->channel;
    bool open = token->open;
    if (!open) {
        fly_list_append(&token->waiting, &lease->node);
    }
    (void)pthread_mutex_unlock(&pool->lock);
    if (open) {
        lease->ready(lease, NULL);
    } else if (client->opened) {
        struct rpc_channel *channel = open_channel(token, client);
        (void)pthread_mutex_lock(&pool->lock);
        token->channel = channel;
        token->calls--;
        settle(token);
    }
    return FLY_OK;
}

const char *door_pool_explain(enum fly_status status)
{
    switch ((int)status) {
    case FLY_DEADLINE_EXCEEDED:
        return "the deadline passed before the call started";
    case FLY_RESOURCE_EXHAUSTED:
        return "too many calls are in progress for this token: nothing was done";
    case FLY_INVALID_ARGUMENT:
        return "the request exceeds the edge's size limit";
    default:
        return "the edge is shutting down: nothing was done";
    }
}

/* --- the pool --- */

struct door_pool *door_pool_create(const struct door_pool_config *config)
{
    struct door_pool *pool = calloc(1, sizeof *pool);

    FLY_CHECK(pool != NULL && fly_copy_string(pool->server, sizeof pool->server, config->server));
    pool->agent = config->agent;
    pool->channels_max = config->channels_max;
    fly_list_init(&pool->tokens);
    (void)pthread_mutex_init(&pool->lock, NULL);
    (void)pthread_cond_init(&pool->changed, NULL);
    return pool;
}

void door_pool_destroy(struct door_pool *pool)
{
    (void)pthread_mutex_lock(&pool->lock);
    while (!fly_list_empty(&pool->tokens)) {
        struct door_token *token = FLY_CONTAINER(pool->tokens.next, struct door_token, node);
        struct rpc_channel *channel = token->channel;
        unlist(token);
        token->released = true; /* ends its calls */
        (void)pthread_mutex_unlock(&pool->lock);
        rpc_channel_release(channel);
        (void)pthread_mutex_lock(&pool->lock);
    }
    while (pool->count > 0) {
        (void)pthread_cond_wait(&pool->changed, &pool->lock);
    }
    (void)pthread_mutex_unlock(&pool->lock);
    (void)pthread_mutex_destroy(&pool->lock);
    (void)pthread_cond_destroy(&pool->changed);
    free(pool);
}
