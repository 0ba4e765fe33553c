#include "client/lib/session/nng_way.h"

#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/session/nng_req.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/nng.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/events/poll_cursor.h"
#include "proto/feed/sp.h"
#include "proto/rpc/methods.h"
#include "proto/rpc/server.h"
#include "proto/wire/trace.h"
#include "proto/wire/validate.h"

enum {
    URL_SIZE = 48,
    POLL_WAIT_MS = 4000,     /* the edge answers a poll for events within this time */
    POLL_SILENCE_MS = 10000, /* after this time without an answer, the edge counts as lost */
};

struct nng_way {
    nng_socket socket;
    struct rpc_server *server;
    char url[URL_SIZE];
    pthread_rwlock_t lock; /* for `closing` */
    bool closing;
};

/* A question on its way: HELLO's, or a call's. */
struct question {
    struct nng_way *way;
    nng_ctx context;
    nng_aio *aio;
    bool asked;
    struct rpc_hello *hello;
    struct rpc_call *call;
};

/* Begins to send or to receive. False: the way is closing. nng aborts the process if such an
 * operation begins while another thread closes the socket. */
static bool begin_transfer(const struct question *q, void (*transfer)(nng_ctx, nng_aio *))
{
    struct nng_way *way = q->way; /* the transfer's end may free the question */

    FLY_CHECK(pthread_rwlock_rdlock(&way->lock) == 0);
    const bool open = !way->closing;
    if (open) {
        transfer(q->context, q->aio);
    }
    FLY_CHECK(pthread_rwlock_unlock(&way->lock) == 0);
    return open;
}

/* --- answers --- */

static void finish(struct question *q)
{
    (void)nng_ctx_close(q->context);
    nng_aio_reap(q->aio);
    free(q);
}

static void refuse(const struct question *q, enum fly_status status, const char *text,
                   struct fly_bytes detail, bool untouched)
{
    if (q->hello != NULL) {
        rpc_hello_refuse(q->hello, status, text, detail);
    } else if (untouched) {
        rpc_call_turn_away(q->call, status, text, detail);
    } else {
        rpc_call_fail(q->call, status, text, detail);
    }
}

/* A message in memory of its own; NULL: it is none of that type. */
static ProtobufCMessage *unpack(const ProtobufCMessageDescriptor *type, struct fly_bytes bytes,
                                void **memory)
{
    struct fly_error error;
    size_t size = 0;

    *memory = NULL;
    if (validate_message(type, bytes, NNG_REQ_REPLY_MAX, &size, &error) != FLY_OK) {
        return NULL;
    }
    *memory = aligned_alloc(16, (size + 31) & ~(size_t)15);
    FLY_CHECK(*memory != NULL);
    struct fly_arena arena = fly_arena_over(*memory, size);
    return validate_unpack(type, bytes, &arena);
}

/* The connection's peer is the token that it showed. */
static void accept_hello(const struct question *q, struct fly_bytes reply)
{
    struct fly_bytes bytes = rpc_hello_bytes(q->hello);
    Fly__V1__Hello *hello = fly__v1__hello__unpack(NULL, bytes.size, bytes.data);

    FLY_CHECK(hello != NULL);
    char *token = hello->token[0] != '\0' ? strdup(hello->token) : NULL;
    fly__v1__hello__free_unpacked(hello, NULL);
    rpc_hello_accept(q->hello, reply, token);
}

static void take_answer(const struct question *q, struct fly_bytes bytes)
{
    static const struct fly_bytes nothing;
    void *memory = NULL;
    void *body_memory = NULL;
    const Fly__V1__NngReply *reply =
        (const Fly__V1__NngReply *)unpack(&fly__v1__nng_reply__descriptor, bytes, &memory);

    if (reply == NULL) {
        refuse(q, FLY_INTERNAL, "the edge sent an invalid nng response", nothing, false);
    } else if (reply->status != FLY_OK) {
        refuse(q, (enum fly_status)reply->status, reply->message,
               (struct fly_bytes){reply->refusal.data, reply->refusal.len}, reply->untouched);
    } else if (q->hello != NULL) {
        accept_hello(q, (struct fly_bytes){reply->body.data, reply->body.len});
    } else {
        const ProtobufCMessage *body =
            unpack(rpc_call_method(q->call)->reply,
                   (struct fly_bytes){reply->body.data, reply->body.len}, &body_memory);
        if (body != NULL) {
            rpc_call_reply(q->call, body);
        } else {
            refuse(q, FLY_INTERNAL, "cannot parse the edge's nng reply", nothing, false);
        }
    }
    free(body_memory);
    free(memory);
}

/* Sent, or answered; on a thread of nng's. */
static void on_event(void *user)
{
    struct question *q = user;
    int error = nng_aio_result(q->aio);

    if (error == 0 && !q->asked) {
        q->asked = true;
        if (begin_transfer(q, nng_ctx_recv)) {
            return;
        }
        error = NNG_ECLOSED;
    }
    if (error != 0) {
        nng_msg *left = q->asked ? NULL : nng_aio_get_msg(q->aio);
        refuse(q, FLY_UNAVAILABLE, nng_strerror(error), (struct fly_bytes){.size = 0}, !q->asked);
        nng_msg_free(left);
    } else {
        nng_msg *message = nng_aio_get_msg(q->aio);
        take_answer(q, (struct fly_bytes){nng_msg_body(message), nng_msg_len(message)});
        nng_msg_free(message);
    }
    finish(q);
}

/* --- Edge.Watch, as a series of calls to Edge.Events --- */

struct watch {
    struct question question; /* first: `finish` frees the watch */
    char cursor[POLL_CURSOR_TEXT_SIZE];
    char members_cursor[64];
};

static nng_msg *pack_poll(struct watch *w)
{
    const Fly__V1__WatchRequest *q = (const void *)rpc_call_request(w->question.call);
    Fly__V1__EventsRequest events = FLY__V1__EVENTS_REQUEST__INIT;
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    char *token = rpc_call_peer(w->question.call);
    nng_msg *message = NULL;

    events.since = w->cursor[0] != '\0' ? w->cursor : q->since;
    events.region = q->region;
    events.types = q->types;
    events.n_types = q->n_types;
    events.policy = q->policy;
    events.members = q->members;
    events.members_since = w->members_cursor;
    events.wait_ms = POLL_WAIT_MS;
    request.method = (char *)(uintptr_t)rpc_edge_events.name;
    request.token = token != NULL ? token : request.token;
    request.body.data = malloc(fly__v1__events_request__get_packed_size(&events));
    FLY_CHECK(request.body.data != NULL);
    request.body.len = fly__v1__events_request__pack(&events, request.body.data);
    FLY_CHECK(nng_msg_alloc(&message, fly__v1__nng_request__get_packed_size(&request)) == 0);
    (void)fly__v1__nng_request__pack(&request, nng_msg_body(message));
    free(request.body.data);
    return message;
}

/* False: the body is invalid, or the watcher has left. */
static bool pass_events(struct watch *w, struct fly_bytes body)
{
    Fly__V1__WatchReply out = FLY__V1__WATCH_REPLY__INIT;
    void *memory = NULL;
    const Fly__V1__EventsReply *in = (const void *)unpack(rpc_edge_events.reply, body, &memory);
    bool passed = in != NULL && !rpc_call_cancelled(w->question.call);

    if (passed && (in->n_events > 0 || in->n_members > 0 || in->reset ||
                   strcmp(in->cursor, w->cursor) != 0)) {
        out.events = in->events;
        out.n_events = in->n_events;
        out.cursor = in->reset_continues ? out.cursor : in->cursor;
        out.reset = in->reset;
        out.reset_reason = in->reset_reason;
        out.reset_slice = in->reset_slice;
        out.vms = in->vms;
        out.n_vms = in->n_vms;
        out.members = in->members;
        out.n_members = in->n_members;
        out.members_reset = in->members_reset;
        passed = fly_copy_string(w->cursor, sizeof w->cursor, in->cursor) &&
                 fly_copy_string(w->members_cursor, sizeof w->members_cursor, in->members_cursor) &&
                 rpc_call_send_wait(w->question.call, &out.base, -1) == FLY_OK;
    }
    free(memory);
    return passed;
}

static bool transfer_and_wait(const struct question *q, void (*transfer)(nng_ctx, nng_aio *))
{
    if (!begin_transfer(q, transfer)) {
        return false;
    }
    nng_aio_wait(q->aio);
    return nng_aio_result(q->aio) == 0;
}

/* False: the watch has ended. */
static bool poll_events(struct watch *w)
{
    const struct question *q = &w->question;
    nng_msg *message = pack_poll(w);
    void *memory = NULL;

    nng_aio_set_msg(q->aio, message);
    const bool sent = transfer_and_wait(q, nng_ctx_send);
    if (!sent) {
        nng_msg_free(message);
    }
    message = sent && transfer_and_wait(q, nng_ctx_recv) ? nng_aio_get_msg(q->aio) : NULL;
    const Fly__V1__NngReply *reply =
        message == NULL
            ? NULL
            : (const void *)unpack(&fly__v1__nng_reply__descriptor,
                                   (struct fly_bytes){nng_msg_body(message), nng_msg_len(message)},
                                   &memory);
    const bool refused = reply != NULL && reply->status != FLY_OK;
    const bool passed = reply != NULL && !refused &&
                        pass_events(w, (struct fly_bytes){reply->body.data, reply->body.len});
    if (refused) {
        refuse(q, (enum fly_status)reply->status, reply->message,
               (struct fly_bytes){reply->refusal.data, reply->refusal.len}, false);
    } else if (!passed) {
        refuse(q, FLY_UNAVAILABLE, "the connection to the edge was lost",
               (struct fly_bytes){.size = 0}, false);
    }
    free(memory);
    nng_msg_free(message);
    return passed;
}

static void *run_watch(void *user)
{
    struct watch *w = user;
    const Fly__V1__WatchRequest *q = (const void *)rpc_call_request(w->question.call);

    while (poll_events(w)) {
        (void)poll(NULL, 0, (int)(q->pace_ms < POLL_WAIT_MS ? q->pace_ms : POLL_WAIT_MS));
    }
    finish(&w->question);
    return NULL;
}

/* --- questions --- */

/* False: refused here. */
static bool open_context(struct nng_way *way, struct question *q)
{
    q->way = way;
    FLY_CHECK(pthread_rwlock_rdlock(&way->lock) == 0);
    const bool opened = !way->closing && nng_ctx_open(&q->context, way->socket) == 0;
    /* never again by itself: whether a call may be made twice, its caller knows */
    FLY_CHECK(!opened ||
              nng_ctx_set_ms(q->context, NNG_OPT_REQ_RESENDTIME, NNG_DURATION_INFINITE) == 0);
    FLY_CHECK(pthread_rwlock_unlock(&way->lock) == 0);
    if (!opened) {
        refuse(q, FLY_UNAVAILABLE, "the connection to the edge was lost",
               (struct fly_bytes){.size = 0}, true);
    }
    return opened;
}

static void ask(struct nng_way *way, Fly__V1__NngRequest *request, struct rpc_hello *hello,
                struct rpc_call *call)
{
    struct question *q = calloc(1, sizeof *q);
    nng_msg *message = NULL;

    FLY_CHECK(q != NULL);
    *q = (struct question){.hello = hello, .call = call};
    if (!open_context(way, q)) {
        free(q);
        return;
    }
    FLY_CHECK(nng_aio_alloc(&q->aio, on_event, q) == 0 &&
              nng_msg_alloc(&message, fly__v1__nng_request__get_packed_size(request)) == 0);
    (void)fly__v1__nng_request__pack(request, nng_msg_body(message));
    nng_aio_set_timeout(q->aio, NNG_DURATION_INFINITE);
    nng_aio_set_msg(q->aio, message);
    if (!begin_transfer(q, nng_ctx_send)) {
        refuse(q, FLY_UNAVAILABLE, nng_strerror(NNG_ECLOSED), (struct fly_bytes){.size = 0}, true);
        nng_msg_free(message);
        finish(q);
    }
}

static void start_watch(struct nng_way *way, struct rpc_call *call)
{
    struct watch *w = calloc(1, sizeof *w);
    pthread_t thread;

    FLY_CHECK(w != NULL);
    w->question.call = call;
    if (!open_context(way, &w->question)) {
        free(w);
        return;
    }
    FLY_CHECK(nng_aio_alloc(&w->question.aio, NULL, NULL) == 0);
    nng_aio_set_timeout(w->question.aio, POLL_SILENCE_MS);
    if (sp_thread_start(&thread, "nng-watch", run_watch, w)) {
        FLY_CHECK(pthread_detach(thread) == 0);
    } else {
        refuse(&w->question, FLY_RESOURCE_EXHAUSTED, "cannot start a thread for the watch",
               (struct fly_bytes){.size = 0}, true);
        finish(&w->question);
    }
}

static void on_hello(void *user, struct rpc_hello *hello)
{
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    struct fly_bytes bytes = rpc_hello_bytes(hello);
    Fly__V1__Hello *said = fly__v1__hello__unpack(NULL, bytes.size, bytes.data);

    FLY_CHECK(said != NULL); /* our own */
    request.token = said->token;
    ask(user, &request, hello, NULL);
    fly__v1__hello__free_unpacked(said, NULL);
}

/* Without a Refusal, flyrpc would report that the edge is too old. */
static void refuse_stream(struct rpc_call *call)
{
    Fly__V1__Refusal refusal = FLY__V1__REFUSAL__INIT;
    uint8_t packed[128];

    refusal.message = (char *)"nng does not support streaming calls: use the edge's RPC address";
    rpc_call_turn_away(call, FLY_UNIMPLEMENTED, refusal.message,
                       (struct fly_bytes){packed, fly__v1__refusal__pack(&refusal, packed)});
}

static void on_call(void *user, struct rpc_call *call)
{
    const struct rpc_method *method = rpc_call_method(call);
    char *token = rpc_call_peer(call);
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    char trace[TRACE_TEXT_SIZE] = "";
    int64_t until_ms = rpc_call_deadline_ms(call);
    int64_t left_ms = until_ms != 0 ? until_ms - fly_clock_boot_ms() : 0;

    if (method == &rpc_edge_watch) {
        start_watch(user, call);
        return;
    }
    if ((method->flags & (RPC_STREAM | RPC_CLIENT_STREAM)) != 0) {
        refuse_stream(call);
        return;
    }
    if (frame_trace_present(rpc_call_trace(call))) {
        trace_format(rpc_call_trace(call), trace);
    }
    request.method = (char *)(uintptr_t)method->name;
    request.token = token != NULL ? token : request.token;
    request.traceparent = trace;
    request.timeout_ms = left_ms > 0 ? (uint32_t)left_ms : until_ms != 0;
    request.body.len = protobuf_c_message_get_packed_size(rpc_call_request(call));
    request.body.data = malloc(request.body.len + 1);
    FLY_CHECK(request.body.data != NULL);
    (void)protobuf_c_message_pack(rpc_call_request(call), request.body.data);
    ask(user, &request, NULL, call);
    free(request.body.data);
}

static void on_peer_gone(void *user, void *peer)
{
    (void)user;
    explicit_bzero(peer, strlen(peer));
    free(peer);
}

/* --- the way --- */

enum fly_status nng_way_open(struct nng_way **out, const struct nng_way_config *config,
                             struct fly_error *error)
{
    static atomic_uint count;
    struct nng_way *way = calloc(1, sizeof *way);

    FLY_CHECK(way != NULL && pthread_rwlock_init(&way->lock, NULL) == 0);
    (void)snprintf(way->url, sizeof way->url, "inproc://nng-way-%u", atomic_fetch_add(&count, 1U));
    const char *const urls[] = {way->url};
    size_t method_count = 0;
    const struct rpc_method *const *methods = rpc_methods_known(&method_count);
    const struct rpc_server_config server = {.urls = urls,
                                             .url_count = 1,
                                             .methods = methods,
                                             .method_count = method_count,
                                             .user = way,
                                             .on_hello = on_hello,
                                             .on_call = on_call,
                                             .on_peer_gone = on_peer_gone};
    enum fly_status status = nng_req_connect(&way->socket, config, error);
    if (status == FLY_OK) {
        status = rpc_server_create(&way->server, &server, error);
        if (status != FLY_OK) {
            nng_req_close(way->socket);
        }
    }
    if (status != FLY_OK) {
        free(way);
        return status;
    }
    *out = way;
    return FLY_OK;
}

const char *nng_way_url(const struct nng_way *way)
{
    return way->url;
}

void nng_way_close(struct nng_way *way)
{
    if (way != NULL) {
        FLY_CHECK(pthread_rwlock_wrlock(&way->lock) == 0);
        way->closing = true;
        FLY_CHECK(pthread_rwlock_unlock(&way->lock) == 0);
        nng_req_close(way->socket); /* its questions end, and with them the server's calls */
        rpc_server_destroy(way->server);
        free(way);
    }
}
