#include "node/etcd/h2.h"

#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/list.h"

enum {
    GRPC_HEAD = 5, /* not compressed, size */
    WINDOW = 4 << 20,
    STEP = 64 * 1024,
    TEXT_SIZE = 128,
};

struct call {
    struct fly_list node; /* of h2.calls: first */
    uint64_t id;
    uint8_t head[GRPC_HEAD];
    struct fly_bytes request;
    size_t sent; /* of head and request */
    uint8_t *reply;
    size_t reply_size;
    enum fly_status status; /* until the server tells: UNAVAILABLE */
    char text[TEXT_SIZE];
};

struct h2 {
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe; /* adopted */
    } socket;
    uv_connect_t connect;
    uv_getaddrinfo_t find;
    struct h2_address address;
    struct h2_tls *tls; /* NULL: none */
    nghttp2_session *session;
    struct h2_hooks hooks;
    void *user;
    struct fly_list calls;
    uint64_t received;
    bool finding;    /* the address */
    bool gone;       /* the socket is closed */
    bool in_nghttp2; /* which must not be entered twice */
    bool open;
    bool closing;
    struct fly_error why;
    char in[STEP];
};

uint64_t h2_received(const struct h2 *h)
{
    return h->received;
}

bool h2_takes(const struct h2 *h)
{
    return h->open;
}

/* --- the end --- */

static void call_free(struct call *call)
{
    fly_list_drop(&call->node);
    free(call->reply);
    free(call);
}

static void end(struct h2 *h)
{
    if (!h->gone || h->finding) {
        return;
    }
    for (struct fly_list *at = h->calls.next; at != &h->calls;) {
        struct call *call = (struct call *)at;
        at = at->next;
        call_free(call);
    }
    nghttp2_session_del(h->session);
    h2_tls_destroy(h->tls);
    h->hooks.closed(h->user, &h->why);
    free(h);
}

static void on_closed(uv_handle_t *handle)
{
    struct h2 *h = handle->data;

    h->gone = true;
    end(h);
}

void h2_close(struct h2 *h, const char *why)
{
    if (!h->closing) {
        h->closing = true;
        h->open = false;
        (void)fly_error_set(&h->why, FLY_UNAVAILABLE, "%s", why);
        (void)uv_cancel((uv_req_t *)&h->find);
        uv_close(&h->socket.handle, on_closed);
    }
}

/* --- bytes out --- */

struct sending {
    uv_write_t write;
    size_t size;
    size_t max;
    uint8_t *data;
};

static void sending_add(struct sending *s, const void *data, size_t size)
{
    if (s->max - s->size < size) {
        s->max = 2 * s->max > s->size + size ? 2 * s->max : s->size + size;
        s->data = realloc(s->data, s->max);
        FLY_CHECK(s->data != NULL);
    }
    memcpy(s->data + s->size, data, size);
    s->size += size;
}

static void on_written(uv_write_t *write, int status)
{
    struct sending *s = (struct sending *)write;

    (void)status; /* reading tells the same */
    free(s->data);
    free(s);
}

/* All that HTTP/2 and TLS have to say now, in one write. */
static void flush(struct h2 *h)
{
    const uint8_t *frame = NULL;
    ssize_t size = 0;
    uint8_t part[4096];
    size_t got = 0;

    if (h->in_nghttp2) {
        return; /* whoever reads does it */
    }
    struct sending *s = calloc(1, sizeof *s);
    FLY_CHECK(s != NULL);
    while (h->open && (size = nghttp2_session_mem_send(h->session, &frame)) > 0) {
        if (h->tls != NULL) {
            h2_tls_write(h->tls, frame, (size_t)size);
        } else {
            sending_add(s, frame, (size_t)size);
        }
    }
    while (h->tls != NULL && (got = h2_tls_send(h->tls, part, sizeof part)) > 0) {
        sending_add(s, part, got);
    }
    const uv_buf_t buffer = {.base = (char *)s->data, .len = s->size};
    if (s->size == 0 || uv_write(&s->write, &h->socket.stream, &buffer, 1, on_written) != 0) {
        free(s->data);
        free(s);
    }
}

/* --- HTTP/2 --- */

static ssize_t on_body(nghttp2_session *session, int32_t stream, uint8_t *out, size_t max,
                       uint32_t *flags, nghttp2_data_source *source, void *user)
{
    struct call *call = source->ptr;
    size_t size = 0;

    (void)session;
    (void)stream;
    (void)user;
    for (; size < max && call->sent < GRPC_HEAD; call->sent++) {
        out[size++] = call->head[call->sent];
    }
    const size_t at = call->sent - (call->sent < GRPC_HEAD ? call->sent : GRPC_HEAD);
    const size_t left = call->request.size - at;
    const size_t part = left < max - size ? left : max - size;
    if (call->sent >= GRPC_HEAD && part > 0) {
        memcpy(out + size, call->request.data + at, part);
        call->sent += part;
        size += part;
    }
    if (call->sent == GRPC_HEAD + call->request.size) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    return (ssize_t)size;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *user)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

    (void)flags;
    (void)user;
    if (call != NULL && name_size == 11 && memcmp(name, "grpc-status", 11) == 0) {
        call->status = fly_status_from_wire((uint32_t)strtoul((const char *)value, NULL, 10));
    } else if (call != NULL && name_size == 12 && memcmp(name, "grpc-message", 12) == 0) {
        (void)snprintf(call->text, sizeof call->text, "%.*s", (int)value_size, value);
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data,
                   size_t size, void *user)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);

    (void)flags;
    (void)user;
    if (call == NULL || call->reply_size + size > H2_REPLY_MAX) {
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    }
    call->reply = realloc(call->reply, call->reply_size + size);
    FLY_CHECK(call->reply != NULL);
    memcpy(call->reply + call->reply_size, data, size);
    call->reply_size += size;
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream, uint32_t code, void *user)
{
    struct call *call = nghttp2_session_get_stream_user_data(session, stream);
    struct h2 *h = user;
    struct fly_bytes reply = {.size = 0};

    (void)code;
    if (call == NULL) {
        return 0;
    }
    if (call->status == FLY_OK && call->reply_size < GRPC_HEAD) {
        call->status = FLY_UNAVAILABLE;
    } else if (call->status == FLY_OK) {
        reply = (struct fly_bytes){call->reply + GRPC_HEAD, call->reply_size - GRPC_HEAD};
    }
    h->hooks.answered(h->user, call->id, call->status, call->text, reply);
    call_free(call);
    return 0;
}

static void session_begin(struct h2 *h)
{
    const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                               {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW}};
    nghttp2_session_callbacks *callbacks = NULL;

    FLY_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    FLY_CHECK(nghttp2_session_client_new(&h->session, callbacks, h) == 0);
    nghttp2_session_callbacks_del(callbacks);
    FLY_CHECK(nghttp2_submit_settings(h->session, NGHTTP2_FLAG_NONE, settings,
                                      FLY_ARRAY_COUNT(settings)) == 0 &&
              nghttp2_session_set_local_window_size(h->session, NGHTTP2_FLAG_NONE, 0, WINDOW) == 0);
    h->open = true;
    h->hooks.opened(h->user);
    flush(h);
}

void h2_call(struct h2 *h, const char *path, struct fly_bytes request, uint64_t id)
{
#define HEADER(name, value)                                                                        \
    {                                                                                              \
        (uint8_t *)(uintptr_t)(name), (uint8_t *)(uintptr_t)(value), strlen(name), strlen(value),  \
            NGHTTP2_NV_FLAG_NONE                                                                   \
    }
    const nghttp2_nv headers[] = {HEADER(":method", "POST"),
                                  HEADER(":scheme", h->tls != NULL ? "https" : "http"),
                                  HEADER(":path", path),
                                  HEADER(":authority", h->address.host),
                                  HEADER("content-type", "application/grpc"),
                                  HEADER("te", "trailers")};
#undef HEADER
    struct call *call = calloc(1, sizeof *call);
    const uint32_t size = (uint32_t)request.size;

    FLY_CHECK(call != NULL && h->open);
    fly_list_append(&h->calls, &call->node);
    call->id = id;
    call->request = request;
    call->status = FLY_UNAVAILABLE;
    for (unsigned i = 0; i < sizeof size; i++) {
        call->head[1 + i] = (uint8_t)(size >> (24 - 8 * i));
    }
    const nghttp2_data_provider body = {.source = {.ptr = call}, .read_callback = on_body};
    if (nghttp2_submit_request(h->session, NULL, headers, FLY_ARRAY_COUNT(headers), &body, call) <
        0) {
        h2_close(h, "no more streams"); /* after 2^30 of them */
        return;
    }
    flush(h);
}

/* --- bytes in --- */

static void plain(struct h2 *h, const void *data, size_t size)
{
    h->in_nghttp2 = true;
    ssize_t used = nghttp2_session_mem_recv(h->session, data, size);
    h->in_nghttp2 = false;

    if (used < 0) {
        h2_close(h, nghttp2_strerror((int)used));
    }
}

static void secret(struct h2 *h, const void *data, size_t size)
{
    struct fly_error error;
    char part[4096];
    size_t got = 0;

    h2_tls_received(h->tls, data, size);
    do {
        if (!h2_tls_read(h->tls, part, sizeof part, &got, &error)) {
            h2_close(h, error.text);
            return;
        }
        if (!h->open && !h->closing && h2_tls_open(h->tls)) {
            session_begin(h);
        }
        if (got > 0) {
            plain(h, part, got);
        }
    } while (got > 0 && !h->closing);
}

static void on_room(uv_handle_t *handle, size_t wanted, uv_buf_t *buffer)
{
    struct h2 *h = handle->data;

    (void)wanted;
    *buffer = (uv_buf_t){.base = h->in, .len = sizeof h->in};
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct h2 *h = stream->data;

    if (size < 0) {
        h2_close(h, uv_strerror((int)size));
        return;
    }
    h->received += (uint64_t)size;
    if (h->tls != NULL) {
        secret(h, buffer->base, (size_t)size);
    } else {
        plain(h, buffer->base, (size_t)size);
    }
    if (!h->closing) {
        flush(h);
    }
    if (h->open && nghttp2_session_want_read(h->session) == 0) {
        h2_close(h, "the server closed the connection");
    }
}

static void on_connected(uv_connect_t *connect, int status)
{
    struct h2 *h = connect->data;

    if (status < 0) {
        h2_close(h, uv_strerror(status));
        return;
    }
    (void)uv_tcp_nodelay(&h->socket.tcp, 1);
    FLY_CHECK(uv_read_start(&h->socket.stream, on_room, on_read) == 0);
    if (h->tls == NULL) {
        session_begin(h);
    } else {
        flush(h);
    }
}

static void on_found(uv_getaddrinfo_t *find, int status, struct addrinfo *found)
{
    struct h2 *h = find->data;

    h->finding = false;
    if (h->closing) {
        end(h);
    } else if (status < 0 || (status = uv_tcp_connect(&h->connect, &h->socket.tcp, found->ai_addr,
                                                      on_connected)) < 0) {
        h2_close(h, uv_strerror(status));
    }
    uv_freeaddrinfo(found);
}

static struct h2 *make(const struct h2_hooks *hooks, void *user)
{
    struct h2 *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL);
    h->hooks = *hooks;
    h->user = user;
    h->connect.data = h->find.data = h;
    fly_list_init(&h->calls);
    return h;
}

struct h2 *h2_open(uv_loop_t *loop, const struct h2_address *address, struct h2_tls_context *tls,
                   const struct h2_hooks *hooks, void *user)
{
    static const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    struct h2 *h = make(hooks, user);

    FLY_CHECK(uv_tcp_init(loop, &h->socket.tcp) == 0);
    h->socket.handle.data = h;
    h->address = *address;
    h->tls = tls != NULL ? h2_tls_create(tls, address->host) : NULL;
    h->finding =
        uv_getaddrinfo(loop, &h->find, on_found, address->host, address->port, &wanted) == 0;
    if (!h->finding) {
        h2_close(h, "cannot resolve the host name");
    }
    return h;
}

struct h2 *h2_adopt(uv_loop_t *loop, int fd, const struct h2_hooks *hooks, void *user)
{
    struct h2 *h = make(hooks, user);

    FLY_CHECK(uv_pipe_init(loop, &h->socket.pipe, 0) == 0);
    h->socket.handle.data = h;
    (void)fly_copy_string(h->address.host, sizeof h->address.host, "member");
    FLY_CHECK(uv_pipe_open(&h->socket.pipe, fd) == 0 &&
              uv_read_start(&h->socket.stream, on_room, on_read) == 0);
    session_begin(h);
    return h;
}
