/*
 * h2_client - an HTTP/2 client on nghttp2 that can send invalid gRPC calls, and can stop reading.
 */
#ifndef FLY_TESTS_H2_CLIENT_H
#define FLY_TESTS_H2_CLIENT_H

#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"

struct h2_call {
    /* The request: */
    const char *path;
    const char *token; /* NULL: none */
    const char *name;  /* of a header to add or replace; NULL: none */
    const char *value;
    struct fly_bytes body; /* what is still unsent */
    bool keep_open;        /* do not end the request after the body */
    bool stalled;          /* grant no window for the response */

    /* The response: */
    int32_t id;
    char headers[8192]; /* lines of "name: value", including trailers */
    size_t received;
    size_t unconsumed;
    bool closed;
    uint32_t reset; /* the error code with which the stream closed */
};

struct h2_client {
    int fd;
    nghttp2_session *session;
    bool goaway;
    bool hung_up;
};

static inline ssize_t h2_send(nghttp2_session *session, const uint8_t *data, size_t size, int flags,
                              void *user)
{
    ssize_t sent = send(((struct h2_client *)user)->fd, data, size, MSG_NOSIGNAL | MSG_DONTWAIT);

    (void)session, (void)flags;
    return sent >= 0 ? sent : errno == EAGAIN ? NGHTTP2_ERR_WOULDBLOCK : (ssize_t)size;
}

static inline int h2_header(nghttp2_session *session, const nghttp2_frame *frame,
                            const uint8_t *name, size_t name_size, const uint8_t *value,
                            size_t value_size, uint8_t flags, void *user)
{
    struct h2_call *call = nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);
    size_t used = strlen(call->headers);

    (void)name_size, (void)value_size, (void)flags, (void)user;
    (void)snprintf(call->headers + used, sizeof call->headers - used, "%s: %s\n", name, value);
    return 0;
}

static inline int h2_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                          size_t size, void *user)
{
    struct h2_call *call = nghttp2_session_get_stream_user_data(session, id);

    (void)flags, (void)data, (void)user;
    call->received += size;
    call->unconsumed += call->stalled ? size : 0;
    return call->stalled ? nghttp2_session_consume_connection(session, size)
                         : nghttp2_session_consume(session, id, size);
}

static inline int h2_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    (void)session;
    ((struct h2_client *)user)->goaway |= frame->hd.type == NGHTTP2_GOAWAY;
    return 0;
}

static inline int h2_closed(nghttp2_session *session, int32_t id, uint32_t error, void *user)
{
    struct h2_call *call = nghttp2_session_get_stream_user_data(session, id);

    (void)user;
    if (call != NULL) {
        call->closed = true;
        call->reset = error;
    }
    return 0;
}

static inline ssize_t h2_body(nghttp2_session *session, int32_t id, uint8_t *to, size_t max,
                              uint32_t *flags, nghttp2_data_source *source, void *user)
{
    struct h2_call *call = source->ptr;
    size_t size = call->body.size < max ? call->body.size : max;

    (void)session, (void)id, (void)user;
    if (size > 0) {
        memcpy(to, call->body.data, size);
        call->body = (struct fly_bytes){call->body.data + size, call->body.size - size};
    }
    *flags |= call->body.size == 0 && !call->keep_open ? NGHTTP2_DATA_FLAG_EOF : 0;
    return size == 0 && call->keep_open ? NGHTTP2_ERR_DEFERRED : (ssize_t)size;
}

static inline void h2_open(struct h2_client *c, int fd)
{
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *options = NULL;

    *c = (struct h2_client){.fd = fd};
    FLY_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&options) == 0);
    nghttp2_session_callbacks_set_send_callback(callbacks, h2_send);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, h2_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, h2_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, h2_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, h2_closed);
    nghttp2_option_set_no_auto_window_update(options, 1);
    FLY_CHECK(nghttp2_session_client_new2(&c->session, callbacks, c, options) == 0 &&
              nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, NULL, 0) == 0);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(options);
}

static inline void h2_close(struct h2_client *c)
{
    nghttp2_session_del(c->session);
    (void)close(c->fd);
}

static inline void h2_start(struct h2_client *c, struct h2_call *call)
{
    char bearer[1024];
    const char *pairs[][2] = {{":method", "POST"},
                              {":scheme", "http"},
                              {":authority", "edge"},
                              {":path", call->path},
                              {"content-type", "application/grpc"},
                              {"authorization", call->token != NULL ? bearer : NULL},
                              {call->name, call->value}};
    const nghttp2_data_provider body = {.source.ptr = call, .read_callback = h2_body};
    const size_t last = FLY_ARRAY_COUNT(pairs) - 1;
    nghttp2_nv fields[FLY_ARRAY_COUNT(pairs)];
    size_t count = 0;

    (void)snprintf(bearer, sizeof bearer, "Bearer %s", call->token != NULL ? call->token : "");
    for (size_t i = 0; i <= last; i++) {
        if (i < last && pairs[last][1] != NULL && strcmp(pairs[i][0], call->name) == 0) {
            pairs[i][1] = call->value;
            pairs[last][1] = NULL;
        }
        if (pairs[i][1] != NULL) {
            fields[count++] =
                (nghttp2_nv){(uint8_t *)(uintptr_t)pairs[i][0], (uint8_t *)(uintptr_t)pairs[i][1],
                             strlen(pairs[i][0]), strlen(pairs[i][1]), NGHTTP2_NV_FLAG_NONE};
        }
    }
    call->id = nghttp2_submit_request(c->session, NULL, fields, count, &body, call);
    FLY_CHECK(call->id > 0);
}

/* Sends, and handles what arrives within 10 ms. */
static inline void h2_turn(struct h2_client *c)
{
    struct pollfd readable = {.fd = c->fd, .events = POLLIN};
    uint8_t bytes[65536];

    FLY_CHECK(nghttp2_session_send(c->session) == 0);
    if (poll(&readable, 1, 10) == 1) {
        ssize_t size = recv(c->fd, bytes, sizeof bytes, 0);
        c->hung_up = size <= 0;
        FLY_CHECK(size <= 0 || nghttp2_session_mem_recv(c->session, bytes, (size_t)size) == size);
    }
}

/* The call's gRPC status once it has closed; -1: it has none. */
static inline int h2_wait(struct h2_client *c, struct h2_call *call)
{
    while (!call->closed && !c->hung_up) {
        h2_turn(c);
    }
    const char *status = strstr(call->headers, "grpc-status: ");
    return status != NULL ? (int)strtol(status + strlen("grpc-status: "), NULL, 10) : -1;
}

static inline void h2_resume(struct h2_client *c, struct h2_call *call)
{
    call->stalled = false;
    FLY_CHECK(nghttp2_session_consume_stream(c->session, call->id, call->unconsumed) == 0);
}

#endif
