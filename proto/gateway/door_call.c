/*
 * door_call - a request read, and the call that it asks for.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/gateway/door_parts.h"
#include "proto/rpc/methods.h"
#include "proto/wire/trace.h"
#include "proto/wire/validate.h"

enum {
    VERSION = 1,
    TIMEOUT_MS = 30000,
    TIMEOUT_MAX_MS = 50000,
    ENVELOPE_ROOM = 2048, /* of most requests */
    BODY_ARENA_MAX = 4 << 20,
    CALL_ROOM = (sizeof(struct door_call) + 15) & ~(size_t)15,
};

static const struct rpc_method *find(const char *name)
{
    size_t count = 0;
    const struct rpc_method *const *known = rpc_methods_known(&count);

    name += name[0] == '/'; /* as gRPC writes it */
    for (size_t i = 0; i < count; i++) {
        if (strcmp(known[i]->name, name) == 0) {
            return known[i];
        }
    }
    return NULL;
}

/* The method that is called, NULL for HELLO; false: `error` says why there is none. */
static bool look_up(const Fly__V1__NngRequest *q, const struct rpc_method **out,
                    struct fly_error *error)
{
    *out = NULL;
    if (q->version > VERSION) {
        (void)fly_error_set(error, FLY_UNIMPLEMENTED,
                            "unsupported version %u: this edge supports version %d", q->version,
                            VERSION);
        return false;
    }
    if (q->method[0] == '\0') {
        return true;
    }
    *out = find(q->method);
    if (*out == NULL) {
        (void)fly_error_set(error, FLY_UNIMPLEMENTED, "unknown method '%.80s'", q->method);
    } else if (((*out)->flags & (RPC_STREAM | RPC_CLIENT_STREAM)) != 0) {
        (void)fly_error_set(error, FLY_UNIMPLEMENTED,
                            "%s is a streaming method, which nng requests do not support: %s",
                            (*out)->name,
                            *out == &rpc_edge_watch ? "call fly.v1.Edge/Events"
                                                    : "use the edge's RPC or gRPC port");
        *out = NULL;
    }
    return *out != NULL;
}

/* The call with its own request, in one piece of memory. */
static struct door_call *make(struct door_line *line, const struct door_head *head,
                              const struct rpc_method *method, const Fly__V1__NngRequest *q,
                              struct fly_error *error)
{
    struct fly_bytes body = {q->body.data, q->body.len};
    size_t size = 0;

    if (method != NULL &&
        validate_message(method->request, body, BODY_ARENA_MAX, &size, error) != FLY_OK) {
        /* as the server says it */
        error->status = error->status == FLY_INVALID_ARGUMENT ? FLY_INTERNAL : error->status;
        return NULL;
    }
    size_t memory = (CALL_ROOM + size + 15) & ~(size_t)15;
    if (atomic_fetch_add(&line->door->memory, memory) + memory > DOOR_MEMORY_MAX) {
        (void)atomic_fetch_sub(&line->door->memory, memory);
        (void)fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                            "too many requests are in progress: try again in a moment");
        return NULL;
    }
    struct door_call *call = aligned_alloc(16, memory);
    FLY_CHECK(call != NULL);
    *call = (struct door_call){.line = line, .head = *head, .method = method, .memory = memory};
    if (method != NULL) {
        struct fly_arena arena = fly_arena_over((uint8_t *)call + CALL_ROOM, size);
        call->request = validate_unpack(method->request, body, &arena);
        FLY_CHECK(call->request != NULL);
    }
    int64_t timeout_ms = q->timeout_ms == 0               ? TIMEOUT_MS
                         : q->timeout_ms > TIMEOUT_MAX_MS ? TIMEOUT_MAX_MS
                                                          : q->timeout_ms;
    call->until_ms = fly_clock_boot_ms() + timeout_ms;
    (void)trace_parse(q->traceparent, strlen(q->traceparent), &call->trace);
    transport_hold(line->transport);
    (void)atomic_fetch_add(&line->calls, 1);
    return call;
}

static void on_done(void *user, struct rpc_reply *reply)
{
    door_call_answer(user, reply);
}

static void on_leased(struct door_lease *lease, const struct rpc_reply *refusal)
{
    struct door_call *call = FLY_CONTAINER(lease, struct door_call, lease);
    int64_t left_ms = call->until_ms - fly_clock_boot_ms();
    const struct rpc_call_options options = {.timeout_ms = left_ms, .trace = call->trace};
    enum fly_status status = FLY_DEADLINE_EXCEEDED;

    if (refusal != NULL) {
        door_call_answer(call, refusal);
        return;
    }
    if (call->method == NULL) {
        door_call_hello(call, rpc_channel_hello(lease->channel));
        return;
    }
    if (left_ms > 0) {
        status = rpc_channel_start(lease->channel, call->method, call->request, &options, on_done,
                                   call, NULL);
    }
    if (status != FLY_OK) {
        door_call_refuse(call, status, door_pool_explain(status));
    }
}

static void relay(struct door_call *call, const char *token)
{
    struct door_client client = {
        .token = token, .remote = transport_remote(call->line->transport), .may_open = true};
    struct fly_error error;

    call->lease.ready = on_leased;
    if (door_pool_acquire(call->line->door->pool, &client, &call->lease, &error) != FLY_OK) {
        door_call_refuse(call, error.status, error.text);
    }
}

void door_call_take(struct door_line *line, const struct door_head *head, struct fly_bytes bytes)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__nng_request__descriptor;
    _Alignas(16) uint8_t room[ENVELOPE_ROOM];
    const struct rpc_method *method = NULL;
    struct door_call *call = NULL;
    struct fly_error error;
    size_t size = 0;

    if (validate_message(type, bytes, 2 * DOOR_MESSAGE_MAX, &size, &error) != FLY_OK) {
        door_refuse(line, head, error.status, error.text, true);
        return;
    }
    void *memory = size > sizeof room ? malloc(size) : room;
    FLY_CHECK(memory != NULL);
    struct fly_arena arena = fly_arena_over(memory, size);
    const Fly__V1__NngRequest *q =
        (const Fly__V1__NngRequest *)validate_unpack(type, bytes, &arena);
    FLY_CHECK(q != NULL);
    if (look_up(q, &method, &error)) {
        call = make(line, head, method, q, &error);
    }
    if (call != NULL) {
        relay(call, q->token);
    } else {
        /* Every copy is as malformed as this one, but memory may have been free earlier. */
        door_refuse(line, head, error.status, error.text, error.status != FLY_RESOURCE_EXHAUSTED);
    }
    if (memory != room) {
        free(memory);
    }
}
