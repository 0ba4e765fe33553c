/*
 * call - relays one gRPC call to the server.
 *
 * Flow control is end to end. The client gets new window only while no complete request message is
 * waiting, and the server's next message is taken only while few bytes are unsent.
 */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/reflection.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/grpc/parts.h"
#include "proto/grpc/reflection.h"
#include "proto/wire/validate.h"

enum {
    ARENA_ROOM = 2048, /* enough for most requests */
    ARENA_MAX = 4 << 20,
    OPENING_CALLS_MAX = DOOR_POOL_OPENING_MAX / 2, /* per connection */
};

/* --- callbacks on any thread --- */

static void on_leased(struct door_lease *lease, const struct rpc_reply *refusal)
{
    struct grpc_call *call = FLY_CONTAINER(lease, struct grpc_call, lease);

    if (refusal != NULL) {
        call->reply.status = refusal->status;
        (void)fly_copy_string(call->reply.text, sizeof call->reply.text, refusal->text);
        call->reply.memory = refusal->detail.size > 0 ? malloc(refusal->detail.size) : NULL;
        if (call->reply.memory != NULL) {
            memcpy(call->reply.memory, refusal->detail.data, refusal->detail.size);
            call->reply.detail = (struct fly_bytes){call->reply.memory, refusal->detail.size};
        }
    }
    grpc_post(call->connection, &call->task, GRPC_LEASED);
}

static void on_replied(void *user, struct rpc_reply *reply)
{
    struct grpc_call *call = user;

    rpc_reply_move(&call->reply, reply);
    grpc_post(call->connection, &call->task, GRPC_REPLIED);
}

static void on_changed(void *user)
{
    struct grpc_call *call = user;

    grpc_post(call->connection, &call->task, GRPC_CHANGED);
}

/* Closing waits for on_changed on other threads, so it must not happen in a strand. */
static void close_stream(struct rpc_job *job)
{
    struct grpc_call *call = FLY_CONTAINER(job, struct grpc_call, close_job);

    rpc_stream_close(call->stream);
    grpc_post(call->connection, &call->task, GRPC_STREAM_CLOSED);
}

/* --- request messages --- */

static bool is_live(const struct grpc_call *call)
{
    return !call->finished && !call->gone;
}

static bool client_streams(const struct grpc_call *call)
{
    return call->target.reflection || (call->target.method->flags & RPC_CLIENT_STREAM) != 0;
}

/* True if a complete message is waiting. Fails the call if the prefix is invalid. */
static bool peek_message(struct grpc_call *call, struct fly_bytes *message)
{
    struct fly_bytes in = grpc_buffer_bytes(&call->in);
    uint32_t length = 0;

    if (in.size >= GRPC_PREFIX_SIZE) {
        memcpy(&length, in.data + 1, sizeof length);
        *message = (struct fly_bytes){in.data + GRPC_PREFIX_SIZE, be32toh(length)};
        if (in.data[0] != 0) {
            grpc_fail(call, FLY_INTERNAL, "a message is marked as compressed, but the call is not");
        } else if (message->size > GRPC_REQUEST_MAX) {
            grpc_fail(call, FLY_RESOURCE_EXHAUSTED, "request messages are limited to 1 MiB");
        } else if (call->anonymous && message->size > GRPC_ANONYMOUS_REQUEST_MAX) {
            grpc_fail(call, FLY_RESOURCE_EXHAUSTED,
                      "request messages without a token are limited to 32 KiB");
        } else if (in.size - GRPC_PREFIX_SIZE >= message->size) {
            return true;
        }
    }
    if (call->request_ended && in.size > 0) {
        grpc_fail(call, FLY_INTERNAL, "the request ends in the middle of a message");
    }
    return false;
}

/* Unpacks a request message for `use`, and returns its result. False if the message is invalid. */
static bool with_message(struct grpc_call *call, struct fly_bytes bytes,
                         bool (*use)(struct grpc_call *call, const ProtobufCMessage *message))
{
    const ProtobufCMessageDescriptor *type =
        call->target.reflection ? &fly__grpc__query__descriptor : call->target.method->request;
    _Alignas(16) uint8_t room[ARENA_ROOM];
    struct fly_error error;
    size_t size = 0;

    if (validate_message(type, bytes, ARENA_MAX, &size, &error) != FLY_OK) {
        grpc_fail(call, error.status == FLY_INVALID_ARGUMENT ? FLY_INTERNAL : error.status,
                  error.text);
        return false;
    }
    void *memory = size > sizeof room ? malloc(size) : NULL;
    FLY_CHECK(memory != NULL || size <= sizeof room);
    struct fly_arena arena = fly_arena_over(memory != NULL ? memory : room, size);
    const ProtobufCMessage *message = validate_unpack(type, bytes, &arena);
    FLY_CHECK(message != NULL);
    bool used = use(call, message);
    free(memory);
    return used;
}

static void grant_window(struct grpc_call *call)
{
    if (is_live(call) && call->unconsumed > 0 && !call->request_ended) {
        (void)nghttp2_session_consume_stream(call->connection->session, call->id, call->unconsumed);
    }
    call->unconsumed = 0;
}

/* --- toward the server --- */

static void acquire(struct grpc_call *call, const char *token)
{
    struct grpc_connection *c = call->connection;
    struct door_client client = {.token = token,
                                 .remote = transport_remote(c->transport),
                                 .may_open = c->opening_calls < OPENING_CALLS_MAX};
    struct fly_error error;

    if (door_pool_acquire(c->listener->pool, &client, &call->lease, &error) != FLY_OK) {
        grpc_fail(call, error.status, error.text);
        return;
    }
    call->pending |= GRPC_LEASED;
    call->opening = client.opened;
    c->opening_calls += client.opened ? 1 : 0;
}

static bool has_channel(const struct grpc_call *call)
{
    return call->lease.token != NULL && (call->pending & GRPC_LEASED) == 0;
}

static void fail_to_send(struct grpc_call *call, enum fly_status status)
{
    /* gRPC reports a message that is too large as RESOURCE_EXHAUSTED */
    grpc_fail(call, status == FLY_INVALID_ARGUMENT ? FLY_RESOURCE_EXHAUSTED : status,
              door_pool_explain(status));
}

/* `request` is NULL if the client streams. */
static bool start(struct grpc_call *call, const ProtobufCMessage *request)
{
    const struct rpc_method *method = call->target.method;
    struct rpc_call_options options = {.trace = call->trace};
    enum fly_status status = FLY_OK;
    struct fly_error error;

    if (call->deadline_ms != INT64_MAX) {
        options.timeout_ms = call->deadline_ms - fly_clock_boot_ms();
        status = options.timeout_ms > 0 ? FLY_OK : FLY_DEADLINE_EXCEEDED;
    }
    if (status == FLY_OK && (method->flags & (RPC_STREAM | RPC_CLIENT_STREAM)) != 0) {
        status =
            rpc_stream_open(&call->stream, call->lease.channel, method, request, &options, &error);
    } else if (status == FLY_OK) {
        status = rpc_channel_start(call->lease.channel, method, request, &options, on_replied, call,
                                   &call->unary_id);
    }
    if (status != FLY_OK) {
        fail_to_send(call, status);
        return false;
    }
    call->started = true;
    if (call->stream != NULL) {
        rpc_stream_watch(call->stream, on_changed, call);
    } else {
        call->pending |= GRPC_REPLIED;
    }
    return true;
}

/* A call with one request message starts when the client has ended the request. */
static void relay_request(struct grpc_call *call)
{
    struct fly_bytes message = {.size = 0};
    bool complete = peek_message(call, &message);

    if (complete ? grpc_buffer_bytes(&call->in).size > GRPC_PREFIX_SIZE + message.size
                 : call->request_ended) {
        grpc_fail(call, FLY_UNIMPLEMENTED, "this method takes exactly one request message");
    }
    if (!call->request_ended || !is_live(call)) {
        grant_window(call);
    } else if (call->lease.token == NULL) {
        acquire(call, ""); /* only now, since all anonymous clients share the same channels */
    } else if (has_channel(call)) {
        (void)with_message(call, message, start);
        grpc_buffer_clear(call, &call->in);
    }
}

static bool send_to_server(struct grpc_call *call, const ProtobufCMessage *message)
{
    enum fly_status status = rpc_stream_send(call->stream, message, 0);

    if (status == FLY_INVALID_ARGUMENT) {
        fail_to_send(call, status);
    }
    return status == FLY_OK; /* otherwise on_changed reports new credit or the call's end */
}

static void send_answer(void *user, const ProtobufCMessage *answer)
{
    grpc_respond(user, answer);
}

static bool answer_query(struct grpc_call *call, const ProtobufCMessage *query)
{
    if (grpc_buffer_bytes(&call->out).size >= GRPC_UNSENT_MAX) {
        return false;
    }
    grpc_reflection_answer(call->connection->listener->reflection, (const Fly__Grpc__Query *)query,
                           send_answer, call);
    return true;
}

static void relay_request_stream(struct grpc_call *call)
{
    static const Fly__V1__ListServicesRequest permission = FLY__V1__LIST_SERVICES_REQUEST__INIT;
    static const struct rpc_reply ok = {.status = FLY_OK};
    bool reflection = call->target.reflection;
    struct fly_bytes message = {.size = 0};

    if (call->lease.token == NULL) {
        acquire(call, "");
    }
    if (!call->started && has_channel(call)) {
        (void)start(call, reflection ? &permission.base : NULL);
    }
    if (!call->started || (call->pending & GRPC_REPLIED) != 0) {
        return;
    }
    while (is_live(call) && peek_message(call, &message)) {
        if (!with_message(call, message, reflection ? answer_query : send_to_server)) {
            return;
        }
        grpc_buffer_consume(call, &call->in, GRPC_PREFIX_SIZE + message.size);
    }
    grant_window(call);
    if (call->request_ended && reflection) {
        grpc_finish(call, &ok);
    } else if (call->request_ended && is_live(call)) {
        rpc_stream_finish(call->stream);
    }
}

static void relay_reply_stream(struct grpc_call *call)
{
    enum rpc_next next = RPC_NEXT_MESSAGE;

    while (next == RPC_NEXT_MESSAGE && is_live(call) &&
           grpc_buffer_bytes(&call->out).size < GRPC_UNSENT_MAX) {
        struct rpc_reply reply;
        next = rpc_stream_next(call->stream, 0, &reply);
        if (next == RPC_NEXT_MESSAGE) {
            grpc_respond(call, reply.message);
        } else if (next == RPC_NEXT_END) {
            grpc_finish(call, &reply);
        }
        rpc_reply_fini(&reply);
    }
}

/* Cancels what still runs at the server, then releases the channel. */
static void stop(struct grpc_call *call)
{
    grpc_buffer_clear(call, &call->in);
    if ((call->pending & GRPC_REPLIED) != 0) {
        rpc_channel_cancel(call->lease.channel, call->unary_id);
    } else if (call->stream != NULL && call->pending == 0) {
        call->pending = GRPC_STREAM_CLOSED;
        call->close_job.run = close_stream;
        rpc_job_post(&call->close_job);
    } else if (call->pending == 0 && call->lease.token != NULL) {
        door_pool_release(&call->lease);
        call->lease.token = NULL;
    }
}

/* --- life --- */

static void extend_patience(struct grpc_call *call)
{
    call->patience_ms = fly_clock_boot_ms() + call->connection->listener->patience_ms;
    grpc_wake_at(call->connection, call->patience_ms);
}

struct grpc_call *grpc_call_create(struct grpc_connection *c, int32_t id)
{
    struct grpc_call *call = calloc(1, sizeof *call);

    FLY_CHECK(call != NULL);
    call->connection = c;
    call->id = id;
    call->deadline_ms = INT64_MAX;
    call->watch_round = atomic_load(&c->listener->watch_round);
    call->lease.ready = on_leased;
    fly_list_init(&call->task.node);
    fly_list_append(&c->calls, &call->node);
    atomic_store_explicit(&c->unused_ms, INT64_MAX, memory_order_relaxed);
    transport_hold(c->transport);
    extend_patience(call);
    return call;
}

static void destroy(struct grpc_call *call)
{
    struct grpc_connection *c = call->connection;

    grpc_strand_forget(&c->strand, &call->task);
    fly_list_drop(&call->node);
    c->anonymous_calls -= call->anonymous ? 1 : 0;
    if (fly_list_empty(&c->calls)) {
        c->idle_ms = fly_clock_boot_ms();
        atomic_store_explicit(&c->unused_ms, c->idle_ms, memory_order_relaxed);
    }
    grpc_buffer_clear(call, &call->out);
    free(call->trailers);
    free(call);
    transport_drop(c->transport);
}

void grpc_call_begin(struct grpc_call *call)
{
    struct grpc_connection *c = call->connection;
    struct grpc_request *request = &c->request;
    unsigned http_status = grpc_request_finish(request, &call->target);

    if (request->error.status != FLY_OK) {
        grpc_reject(call, http_status, &request->error);
        return;
    }
    call->trace = request->trace;
    if (request->timeout_ms >= 0) {
        call->deadline_ms = fly_clock_boot_ms() + request->timeout_ms;
        grpc_wake_at(c, call->deadline_ms);
    }
    if (request->token[0] != '\0') {
        acquire(call, request->token);
    } else if (c->anonymous_calls < GRPC_ANONYMOUS_STREAMS_MAX) {
        call->anonymous = true;
        c->anonymous_calls++;
    } else {
        grpc_fail(call, FLY_RESOURCE_EXHAUSTED,
                  "a connection is limited to 32 concurrent calls without a token");
    }
}

void grpc_call_receive(struct grpc_call *call, const uint8_t *data, size_t size)
{
    if (!is_live(call) || size == 0) {
        return;
    }
    uint8_t *room = grpc_buffer_extend(call, &call->in, size);
    if (room == NULL) {
        grpc_fail(call, FLY_RESOURCE_EXHAUSTED,
                  "too many large requests are in progress: try again");
        return;
    }
    memcpy(room, data, size);
    call->unconsumed += size;
    extend_patience(call);
}

int64_t grpc_call_expire(struct grpc_call *call, int64_t now_ms)
{
    bool waits = is_live(call) && !call->started && !call->request_ended;
    int64_t due_ms =
        waits && call->patience_ms < call->deadline_ms ? call->patience_ms : call->deadline_ms;

    if (call->gone || due_ms > now_ms) {
        return call->gone ? INT64_MAX : due_ms;
    }
    if (is_live(call) && call->target.method == NULL) {
        /* an incomplete header block stalls the whole connection */
        transport_close(call->connection->transport);
    } else if (grpc_buffer_bytes(&call->out).size > 0) {
        /* trailers cannot overtake messages that the client has not read */
        (void)nghttp2_submit_rst_stream(call->connection->session, NGHTTP2_FLAG_NONE, call->id,
                                        NGHTTP2_CANCEL);
    } else {
        grpc_fail(call, FLY_DEADLINE_EXCEEDED,
                  call->deadline_ms <= now_ms ? "the deadline passed"
                                              : "the rest of the request did not arrive in time");
    }
    call->deadline_ms = INT64_MAX;
    grpc_post(call->connection, &call->task, GRPC_CHANGED);
    return INT64_MAX;
}

void grpc_call_end_watch(struct grpc_call *call)
{
    if (is_live(call) && call->target.method == &rpc_edge_watch &&
        call->watch_round != atomic_load(&call->connection->listener->watch_round)) {
        grpc_fail(call, FLY_UNAVAILABLE, "the edge is not serving: resume the watch on another");
        grpc_post(call->connection, &call->task, GRPC_CHANGED);
    }
}

static void take_events(struct grpc_call *call, unsigned events)
{
    struct grpc_connection *c = call->connection;

    call->pending &= ~events;
    if ((events & GRPC_LEASED) != 0) {
        c->opening_calls -= call->opening ? 1 : 0;
        if (call->reply.status == FLY_OK && !call->anonymous) {
            call->holder = door_pool_holder(&call->lease) | 1;
            atomic_store_explicit(&c->authenticated, true, memory_order_relaxed);
        }
    }
    if ((events & (GRPC_LEASED | GRPC_REPLIED)) != 0) {
        if (call->reply.status != FLY_OK ||
            ((events & GRPC_REPLIED) != 0 && !call->target.reflection)) {
            grpc_finish(call, &call->reply);
        }
        rpc_reply_fini(&call->reply);
    }
    if ((events & GRPC_STREAM_CLOSED) != 0) {
        call->stream = NULL;
    }
}

void grpc_call_advance(struct grpc_call *call, unsigned events)
{
    take_events(call, events);
    if (is_live(call) && call->target.method == NULL) {
        return; /* its headers are incomplete */
    }
    if (is_live(call) && client_streams(call)) {
        relay_request_stream(call);
    } else if (is_live(call) && !call->started) {
        relay_request(call);
    }
    if (call->stream != NULL) {
        relay_reply_stream(call);
    }
    if (!is_live(call)) {
        stop(call);
    }
    if (call->gone && call->pending == 0) {
        destroy(call);
    }
}
