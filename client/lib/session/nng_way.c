#include "client/lib/session/nng_way.h"

#include <errno.h>
#include <nng/nng.h>
#include <nng/protocol/reqrep0/req.h>
#include <nng/supplemental/tls/tls.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/edge.pb-c.h"
#include "fly/v1/nng.pb-c.h"
#include "proto/base/arena.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/feed/sp.h"
#include "proto/rpc/methods.h"
#include "proto/rpc/server.h"
#include "proto/wire/trace.h"
#include "proto/wire/validate.h"

enum { URL_SIZE = 48, ARENA_MAX = 16 << 20 };

struct nng_way {
    nng_socket socket;
    struct rpc_server *server;
    char url[URL_SIZE];
};

/* A question on its way: HELLO's, or a call's. */
struct question {
    nng_ctx context;
    nng_aio *aio;
    bool asked;
    struct rpc_hello *hello;
    struct rpc_call *call;
};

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
    if (validate_message(type, bytes, ARENA_MAX, &size, &error) != FLY_OK) {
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
        nng_ctx_recv(q->context, q->aio);
        return;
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

/* --- questions --- */

static void ask(struct nng_way *way, Fly__V1__NngRequest *request, struct rpc_hello *hello,
                struct rpc_call *call)
{
    struct question *q = calloc(1, sizeof *q);
    nng_msg *message = NULL;

    FLY_CHECK(q != NULL);
    *q = (struct question){.hello = hello, .call = call};
    if (nng_ctx_open(&q->context, way->socket) != 0) {
        refuse(q, FLY_UNAVAILABLE, "the connection to the edge was lost",
               (struct fly_bytes){.size = 0}, true);
        free(q);
        return;
    }
    /* never again by itself: whether a call may be made twice, its caller knows */
    FLY_CHECK(nng_ctx_set_ms(q->context, NNG_OPT_REQ_RESENDTIME, NNG_DURATION_INFINITE) == 0 &&
              nng_aio_alloc(&q->aio, on_event, q) == 0 &&
              nng_msg_alloc(&message, fly__v1__nng_request__get_packed_size(request)) == 0);
    (void)fly__v1__nng_request__pack(request, nng_msg_body(message));
    nng_aio_set_timeout(q->aio, NNG_DURATION_INFINITE);
    nng_aio_set_msg(q->aio, message);
    nng_ctx_send(q->context, q->aio);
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

static void on_call(void *user, struct rpc_call *call)
{
    const struct rpc_method *method = rpc_call_method(call);
    char *token = rpc_call_peer(call);
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    char trace[TRACE_TEXT_SIZE] = "";
    int64_t until_ms = rpc_call_deadline_ms(call);
    int64_t left_ms = until_ms != 0 ? until_ms - fly_clock_boot_ms() : 0;

    if ((method->flags & (RPC_STREAM | RPC_CLIENT_STREAM)) != 0) {
        rpc_call_turn_away(call, FLY_UNIMPLEMENTED,
                           "nng does not support streaming calls: use the edge's RPC address",
                           (struct fly_bytes){.size = 0});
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

static void *close_socket(void *user)
{
    nng_socket *socket = user;

    (void)nng_close(*socket);
    free(socket);
    return NULL;
}

/* libnng 1.5's nng_close may never return while a message is being received. The questions have
 * ended by then, so nobody has to wait with it. */
static void close_aside(nng_socket socket)
{
    nng_socket *copy = malloc(sizeof *copy);
    pthread_t thread;

    FLY_CHECK(copy != NULL);
    *copy = socket;
    FLY_CHECK(pthread_create(&thread, NULL, close_socket, copy) == 0);
    FLY_CHECK(pthread_detach(thread) == 0);
}

static int dial_tls(nng_socket socket, const char *url, const char *ca_pem, const char *name)
{
    nng_tls_config *tls = NULL;
    nng_dialer dialer;
    int error = nng_tls_config_alloc(&tls, NNG_TLS_MODE_CLIENT);

    error = error == 0 ? nng_tls_config_ca_chain(tls, ca_pem, NULL) : error;
    error = error == 0 ? nng_tls_config_server_name(tls, name) : error;
    error = error == 0 ? nng_tls_config_auth_mode(tls, NNG_TLS_AUTH_MODE_REQUIRED) : error;
    error = error == 0 ? nng_dialer_create(&dialer, socket, url) : error;
    error = error == 0 ? nng_dialer_set_ptr(dialer, NNG_OPT_TLS_CONFIG, tls) : error;
    error = error == 0 ? nng_dialer_start(dialer, 0) : error;
    if (tls != NULL) {
        nng_tls_config_free(tls);
    }
    return error;
}

/* nng's own dialling ends with the kernel's patience, or says nothing: 0, or an errno. */
static int reach(const char *url, int64_t timeout_ms)
{
    struct pollfd fd = {.fd = -1, .events = POLLOUT};
    struct sp_address at;
    int failure = EINVAL;
    socklen_t size = sizeof failure;

    if (!sp_address_parse(url, &at)) {
        return failure;
    }
    fd.fd = socket(at.kernel.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    failure = connect(fd.fd, (const struct sockaddr *)&at.kernel, at.size) == 0 ? 0 : errno;
    if (failure == EINPROGRESS) {
        failure = poll(&fd, 1, (int)timeout_ms) != 1 ? ETIMEDOUT : 0;
        if (failure == 0 && getsockopt(fd.fd, SOL_SOCKET, SO_ERROR, &failure, &size) != 0) {
            failure = errno;
        }
    }
    if (fd.fd >= 0) {
        (void)close(fd.fd);
    }
    return failure;
}

static enum fly_status connect_to(struct nng_way *way, const struct nng_way_config *config,
                                  struct fly_error *error)
{
    const char *url = config->url + strlen("nng+");
    bool tls = strncmp(url, "tls+", 4) == 0;
    int failure = reach(tls ? url + 4 : url, config->timeout_ms);

    if (failure != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", config->url, strerror(failure));
    }
    failure = nng_req0_open(&way->socket);
    if (failure != 0) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "nng: %s", nng_strerror(failure));
    }
    (void)nng_socket_set_size(way->socket, NNG_OPT_RECVMAXSZ, ARENA_MAX);
    failure = tls ? dial_tls(way->socket, url, config->ca_pem, config->server_name)
                  : nng_dial(way->socket, url, NULL, 0);
    if (failure != 0) {
        close_aside(way->socket);
        return fly_error_set(error, FLY_UNAVAILABLE, "%s: %s", config->url, nng_strerror(failure));
    }
    return FLY_OK;
}

enum fly_status nng_way_open(struct nng_way **out, const struct nng_way_config *config,
                             struct fly_error *error)
{
    static atomic_uint count;
    struct nng_way *way = calloc(1, sizeof *way);

    FLY_CHECK(way != NULL);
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
    enum fly_status status = connect_to(way, config, error);
    if (status == FLY_OK) {
        status = rpc_server_create(&way->server, &server, error);
        if (status != FLY_OK) {
            close_aside(way->socket);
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
        close_aside(way->socket); /* its questions end, and with them the server's calls */
        rpc_server_destroy(way->server);
        free(way);
    }
}
