/*
 * door_token - a channel to the server for each token, opened by the first call that shows it. It
 * stays for the next ones, until others need its place.
 *
 * A token here is freed when it was released, its channel has told its last, and no call refers to
 * it, in any order. Only the end of the door releases it before its calls have ended.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.pb-c.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/door/door_parts.h"

enum { NAME_SIZE = 32 };

struct door_token {
    struct door *door;
    struct fly_list node;    /* alone: no call may begin here any more */
    uint8_t name[NAME_SIZE]; /* a hash: the time to find it tells nothing of it */
    struct rpc_channel *channel;
    struct fly_list waiting; /* calls that came before it was open */
    uint32_t calls;
    int64_t used_ms;
    bool open;
    bool told; /* its last */
    bool released;
};

/* --- the end; all with the lock, which `settle` gives back --- */

static void unlist(struct door_token *token)
{
    if (!fly_list_empty(&token->node)) {
        fly_list_drop(&token->node);
        token->door->listed--;
    }
}

static void settle(struct door_token *token)
{
    struct door *door = token->door;
    bool release = fly_list_empty(&token->node) && token->calls == 0 && !token->released;
    struct rpc_channel *channel = token->channel;

    token->released = token->released || release;
    bool over = token->released && token->told && token->calls == 0;
    if (over) {
        door->token_count--;
        (void)pthread_cond_broadcast(&door->changed);
    }
    (void)pthread_mutex_unlock(&door->lock);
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

    (void)pthread_mutex_lock(&token->door->lock);
    unlist(token);
    token->told = true;
    settle(token);
}

/* The server stops: it waits until everybody has left. */
static void on_going_away(void *user)
{
    struct door_token *token = user;

    (void)pthread_mutex_lock(&token->door->lock);
    unlist(token);
    settle(token);
}

/* --- calls --- */

static void let_go(struct door_token *token)
{
    (void)pthread_mutex_lock(&token->door->lock);
    token->calls--;
    token->used_ms = fly_clock_boot_ms();
    settle(token);
}

static void on_done(void *user, struct rpc_reply *reply)
{
    struct door_call *call = user;
    struct door_token *token = call->token;

    door_call_answer(call, reply);
    let_go(token);
}

/* Why the channel did not take a call. */
static const char *words_for(enum fly_status status)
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

static void start(struct door_call *call)
{
    struct door_token *token = call->token;
    int64_t left_ms = call->until_ms - fly_clock_boot_ms();
    const struct rpc_call_options options = {.timeout_ms = left_ms, .trace = call->trace};
    enum fly_status status = FLY_DEADLINE_EXCEEDED;

    if (call->method == NULL) {
        door_call_hello(call, rpc_channel_hello(token->channel));
        let_go(token);
        return;
    }
    if (left_ms > 0) {
        status = rpc_channel_start(token->channel, call->method, call->request, &options, on_done,
                                   call, NULL);
    }
    if (status != FLY_OK) {
        door_call_refuse(call, status, words_for(status));
        let_go(token);
    }
}

/* --- the beginning --- */

static void on_opened(void *user, struct rpc_channel *channel, struct rpc_reply *refusal)
{
    static const struct rpc_reply closed = {
        .status = FLY_UNAVAILABLE, .text = "the edge is not accepting calls right now: try again"};
    struct door_token *token = user;
    /* without details it is the socket's word, which tells callers nothing */
    bool mute = refusal != NULL && refusal->status == FLY_UNAVAILABLE && refusal->detail.size == 0;
    const struct rpc_reply *why = mute ? &closed : refusal;
    struct fly_list waiting;

    fly_list_init(&waiting);
    (void)pthread_mutex_lock(&token->door->lock);
    token->channel = channel;
    token->open = refusal == NULL;
    if (refusal != NULL) {
        token->told = true;
        unlist(token);
    } else if (token->released) {
        why = &closed;
    }
    while (!fly_list_empty(&token->waiting)) { /* each of them keeps the token */
        struct fly_list *node = token->waiting.next;
        fly_list_drop(node);
        fly_list_append(&waiting, node);
    }
    settle(token);
    while (!fly_list_empty(&waiting)) {
        struct door_call *call = FLY_CONTAINER(waiting.next, struct door_call, node);
        fly_list_drop(&call->node);
        if (why == NULL) {
            start(call);
        } else {
            struct door_token *kept = call->token;
            door_call_answer(call, why);
            let_go(kept);
        }
    }
}

/* on_opened is told what comes of it. */
static struct rpc_channel *open_channel(struct door_token *token, const char *text)
{
    Fly__V1__Hello hello = FLY__V1__HELLO__INIT;
    uint8_t packed[RPC_HELLO_MAX];
    struct rpc_channel *channel = NULL;
    struct rpc_reply refusal = {.status = FLY_UNAUTHENTICATED, .text = "the token is too long"};
    struct fly_error error;

    hello.token = (char *)(uintptr_t)text;
    hello.agent = (char *)(uintptr_t) "nng";
    if (fly__v1__hello__get_packed_size(&hello) <= sizeof packed) {
        const struct rpc_channel_config config = {
            .url = token->door->server,
            .hello = {packed, fly__v1__hello__pack(&hello, packed)},
            .user = token,
            .closed = on_closed,
            .going_away = on_going_away,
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

/* With the lock: the one that was used least lately, to be settled; NULL: all are in use. */
static struct door_token *make_room(struct door *door)
{
    struct door_token *oldest = NULL;

    for (struct fly_list *at = door->tokens.next; at != &door->tokens; at = at->next) {
        struct door_token *token = FLY_CONTAINER(at, struct door_token, node);
        if (token->calls == 0 && (oldest == NULL || token->used_ms < oldest->used_ms)) {
            oldest = token;
        }
    }
    if (oldest != NULL) {
        unlist(oldest);
    }
    return oldest;
}

static struct door_token *find(struct door *door, const uint8_t name[static NAME_SIZE])
{
    for (struct fly_list *at = door->tokens.next; at != &door->tokens; at = at->next) {
        struct door_token *token = FLY_CONTAINER(at, struct door_token, node);
        if (memcmp(token->name, name, NAME_SIZE) == 0) {
            return token;
        }
    }
    return NULL;
}

/* With the lock. */
static struct door_token *make(struct door *door, const uint8_t name[static NAME_SIZE])
{
    struct door_token *token = calloc(1, sizeof *token);

    FLY_CHECK(token != NULL);
    token->door = door;
    memcpy(token->name, name, NAME_SIZE);
    fly_list_init(&token->waiting);
    fly_list_append(&door->tokens, &token->node);
    door->listed++;
    door->token_count++;
    return token;
}

/* The token's place, with the call in it; NULL: there is none. */
static struct door_token *enter(struct door *door, const char *text, struct door_call *call,
                                bool *fresh, bool *waits)
{
    uint8_t name[NAME_SIZE];
    struct door_token *evicted = NULL;

    FLY_CHECK(crypto_generichash(name, sizeof name, (const uint8_t *)text, strlen(text), NULL, 0) ==
              0);
    (void)pthread_mutex_lock(&door->lock);
    struct door_token *token = find(door, name);
    if (token == NULL) {
        evicted = door->listed == DOOR_TOKENS_MAX ? make_room(door) : NULL;
        *fresh = door->listed < DOOR_TOKENS_MAX;
        token = *fresh ? make(door, name) : NULL;
    }
    if (token != NULL) {
        token->calls += *fresh ? 2 : 1; /* who opens it looks at it too */
        door->starting++;
        call->token = token;
        *waits = !token->open;
        if (*waits) {
            fly_list_append(&token->waiting, &call->node);
        }
    }
    if (evicted != NULL) {
        settle(evicted);
    } else {
        (void)pthread_mutex_unlock(&door->lock);
    }
    return token;
}

void door_token_call(struct door *door, const char *text, struct door_call *call)
{
    bool fresh = false;
    bool waits = false;
    struct door_token *token = enter(door, text, call, &fresh, &waits);

    if (token == NULL) {
        door_call_refuse(call, FLY_RESOURCE_EXHAUSTED,
                         "too many different tokens have calls in progress: try again in a moment");
        return;
    }
    if (fresh) {
        struct rpc_channel *channel = open_channel(token, text);
        (void)pthread_mutex_lock(&door->lock);
        token->channel = channel;
        token->calls--;
        settle(token);
    } else if (!waits) {
        start(call);
    }
    (void)pthread_mutex_lock(&door->lock);
    door->starting--;
    (void)pthread_cond_broadcast(&door->changed);
    (void)pthread_mutex_unlock(&door->lock);
}

void door_token_close_all(struct door *door)
{
    (void)pthread_mutex_lock(&door->lock);
    while (!fly_list_empty(&door->tokens)) {
        struct door_token *token = FLY_CONTAINER(door->tokens.next, struct door_token, node);
        struct rpc_channel *channel = token->channel;
        unlist(token);
        token->released = true; /* ends its calls */
        (void)pthread_mutex_unlock(&door->lock);
        rpc_channel_release(channel);
        (void)pthread_mutex_lock(&door->lock);
    }
    (void)pthread_mutex_unlock(&door->lock);
}
