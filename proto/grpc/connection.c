/*
 * connection - one client's HTTP/2 session: nghttp2's callbacks, its limits, and timeouts.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/grpc/parts.h"

enum {
    STREAM_WINDOW = 256 << 10,
    CONNECTION_WINDOW = 4 << 20,
    INVALID_FRAMES_MAX = 1000,
    IDLE_MS = 5 * 60 * 1000,
    LINGER_MS = 1000, /* closing a socket at once could discard the GOAWAY */
};

/* --- nghttp2's callbacks --- */

static bool is_request(const nghttp2_frame *frame)
{
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct grpc_connection *c = user;

    if (is_request(frame)) {
        grpc_request_init(&c->request);
        FLY_CHECK(nghttp2_session_set_stream_user_data(
                      session, frame->hd.stream_id, grpc_call_create(c, frame->hd.stream_id)) == 0);
    }
    return 0;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *user)
{
    struct grpc_connection *c = user;

    (void)session;
    (void)flags;
    if (is_request(frame)) {
        grpc_request_header(&c->request, (struct fly_bytes){name, name_size},
                            (struct fly_bytes){value, value_size});
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t size, void *user)
{
    struct grpc_call *call = nghttp2_session_get_stream_user_data(session, id);

    (void)flags;
    (void)user;
    if (call != NULL && call->target.method != NULL) {
        grpc_call_receive(call, data, size);
    }
    /* only stream windows apply backpressure, so one stalled call cannot block the others */
    return nghttp2_session_consume_connection(session, size) == 0 ? 0
                                                                  : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static int on_frame_received(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct grpc_connection *c = user;
    struct grpc_call *call =
        frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA
            ? nghttp2_session_get_stream_user_data(session, frame->hd.stream_id)
            : NULL;

    c->greeted = true;
    if (call == NULL) {
        return 0;
    }
    if (is_request(frame)) {
        grpc_call_begin(call);
    }
    call->request_ended = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (call->target.method != NULL) {
        grpc_post(c, &call->task, GRPC_CHANGED);
    }
    return 0;
}

/* Such frames make nghttp2 reset streams, which its limit on the client's resets does not count. */
static int on_invalid_frame(nghttp2_session *session, const nghttp2_frame *frame, int error,
                            void *user)
{
    struct grpc_connection *c = user;

    (void)frame;
    (void)error;
    if (++c->invalid_frames == INVALID_FRAMES_MAX) {
        (void)nghttp2_session_terminate_session(session, NGHTTP2_ENHANCE_YOUR_CALM);
    }
    return 0;
}

/* After the trailers, tells a client that is still sending to stop (RFC 9113, 8.1). */
static int on_frame_sent(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    int32_t id = frame->hd.stream_id;

    (void)user;
    if (frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        nghttp2_session_get_stream_remote_close(session, id) == 0) {
        (void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    }
    return 0;
}

static int on_stream_closed(nghttp2_session *session, int32_t id, uint32_t error, void *user)
{
    struct grpc_call *call = nghttp2_session_get_stream_user_data(session, id);

    (void)error;
    if (call != NULL) {
        call->gone = true;
        grpc_post(user, &call->task, GRPC_CHANGED);
    }
    return 0;
}

static bool put(struct grpc_connection *c, const void *data, size_t size)
{
    transport_lock(c->transport);
    uint8_t *room = transport_reserve(c->transport, size, false);
    if (room != NULL) {
        memcpy(room, data, size);
    }
    transport_unlock(c->transport);
    return room != NULL;
}

static ssize_t on_send(nghttp2_session *session, const uint8_t *data, size_t size, int flags,
                       void *user)
{
    (void)session;
    (void)flags;
    return put(user, data, size) ? (ssize_t)size : NGHTTP2_ERR_WOULDBLOCK;
}

void grpc_connection_configure(struct grpc_listener *listener)
{
    FLY_CHECK(nghttp2_session_callbacks_new(&listener->callbacks) == 0 &&
              nghttp2_option_new(&listener->options) == 0);
    nghttp2_session_callbacks *callbacks = listener->callbacks;
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_received);
    nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(callbacks, on_invalid_frame);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
    nghttp2_session_callbacks_set_send_callback(callbacks, on_send);
    nghttp2_option_set_no_auto_window_update(listener->options, 1);
    nghttp2_option_set_no_closed_streams(listener->options, 1);
    nghttp2_option_set_stream_reset_rate_limit(listener->options, GRPC_RESETS_BURST,
                                               GRPC_RESETS_PER_S);
}

/* --- the strand's work --- */

static void linger(struct grpc_connection *c)
{
    c->close_ms = fly_clock_boot_ms() + LINGER_MS;
    grpc_wake_at(c, c->close_ms);
}

static void go_away(struct grpc_connection *c)
{
    if (!c->going_away) {
        c->going_away = true;
        (void)nghttp2_submit_goaway(c->session, NGHTTP2_FLAG_NONE,
                                    nghttp2_session_get_last_proc_stream_id(c->session),
                                    NGHTTP2_NO_ERROR, NULL, 0);
    }
}

static void check_timeouts(struct grpc_connection *c)
{
    int64_t now_ms = fly_clock_boot_ms();
    int64_t idle_due_ms = (fly_list_empty(&c->calls) ? c->idle_ms : now_ms) +
                          (c->greeted ? IDLE_MS : c->listener->patience_ms);
    int64_t next_ms = c->close_ms != 0 ? c->close_ms : idle_due_ms;

    c->timer_ms = INT64_MAX;
    if (next_ms <= now_ms && (c->close_ms != 0 || c->going_away || !c->greeted)) {
        transport_close(c->transport);
        return;
    }
    if (next_ms <= now_ms) {
        go_away(c);
        next_ms = now_ms + LINGER_MS;
    }
    for (struct fly_list *at = c->calls.next; at != &c->calls; at = at->next) {
        int64_t due_ms = grpc_call_expire(FLY_CONTAINER(at, struct grpc_call, node), now_ms);
        next_ms = due_ms < next_ms ? due_ms : next_ms;
    }
    grpc_wake_at(c, next_ms);
}

static void close_session(struct grpc_connection *c)
{
    nghttp2_session_del(c->session);
    c->session = NULL;
    for (struct fly_list *at = c->calls.next; at != &c->calls; at = at->next) {
        struct grpc_call *call = FLY_CONTAINER(at, struct grpc_call, node);
        call->gone = true;
        grpc_post(c, &call->task, GRPC_CHANGED);
    }
    if (rpc_timer_cancel(&c->timer)) {
        transport_drop(c->transport);
    }
}

static void take_events(struct grpc_connection *c, unsigned events)
{
    if ((events & GRPC_CLOSED) != 0) {
        close_session(c);
    }
    if (c->session != NULL && (events & GRPC_DRAIN) != 0) {
        go_away(c);
    }
    if (c->session != NULL && (events & GRPC_END_WATCHES) != 0) {
        for (struct fly_list *at = c->calls.next; at != &c->calls; at = at->next) {
            grpc_call_end_watch(FLY_CONTAINER(at, struct grpc_call, node));
        }
    }
    if (c->session != NULL && (events & GRPC_TIMER) != 0) {
        check_timeouts(c);
    }
}

static void work(struct grpc_strand *strand)
{
    struct grpc_connection *c = FLY_CONTAINER(strand, struct grpc_connection, strand);
    struct grpc_task *task = NULL;
    unsigned events = 0;

    while ((task = grpc_strand_next(strand, &events)) != NULL) {
        if (task == &c->task) {
            take_events(c, events);
        } else {
            grpc_call_advance(FLY_CONTAINER(task, struct grpc_call, task), events);
        }
    }
    if (c->session == NULL || !c->heard) {
        return;
    }
    if (c->close_ms == 0 &&
        (nghttp2_session_send(c->session) != 0 || (nghttp2_session_want_read(c->session) == 0 &&
                                                   nghttp2_session_want_write(c->session) == 0))) {
        linger(c);
    }
    transport_flush(c->transport);
}

/* --- the transport's side --- */

size_t grpc_connection_receive(void *user, const uint8_t *data, size_t size, size_t *wanted)
{
    static const char http1[] = "HTTP/1.1 505 HTTP Version Not Supported\r\nConnection: close\r\n"
                                "Content-Type: text/plain\r\nContent-Length: 35\r\n\r\n"
                                "This port serves gRPC over HTTP/2.\n";
    struct grpc_connection *c = user;

    *wanted = 1;
    grpc_strand_enter(&c->strand);
    ssize_t result = c->close_ms == 0 ? nghttp2_session_mem_recv(c->session, data, size) : 0;
    if (result == NGHTTP2_ERR_BAD_CLIENT_MAGIC && !c->heard) {
        (void)put(c, http1, sizeof http1 - 1);
        linger(c);
    } else if (result < 0) {
        linger(c); /* after a fatal error, nghttp2 only permits deleting the session */
        transport_close(c->transport);
    }
    c->heard = true;
    grpc_strand_leave(&c->strand);
    return size;
}

static void on_timer(void *user)
{
    struct grpc_connection *c = user;

    grpc_post(c, &c->task, GRPC_TIMER);
    transport_drop(c->transport);
}

struct grpc_connection *grpc_connection_create(struct grpc_listener *listener,
                                               struct transport *transport)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, GRPC_STREAMS_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, STREAM_WINDOW},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, GRPC_HEADERS_MAX},
        {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
    };
    struct grpc_connection *c = calloc(1, sizeof *c);

    FLY_CHECK(c != NULL);
    c->listener = listener;
    c->transport = transport;
    c->timer_ms = INT64_MAX;
    c->idle_ms = fly_clock_boot_ms();
    fly_list_init(&c->node);
    fly_list_init(&c->calls);
    fly_list_init(&c->task.node);
    grpc_strand_init(&c->strand, work);
    rpc_timer_init(&c->timer, on_timer, c);
    FLY_CHECK(nghttp2_session_server_new2(&c->session, listener->callbacks, c, listener->options) ==
                  0 &&
              nghttp2_submit_settings(c->session, NGHTTP2_FLAG_NONE, settings,
                                      FLY_ARRAY_COUNT(settings)) == 0 &&
              nghttp2_session_set_local_window_size(c->session, NGHTTP2_FLAG_NONE, 0,
                                                    CONNECTION_WINDOW) == 0);
    return c;
}

void grpc_connection_destroy(struct grpc_connection *c)
{
    FLY_CHECK(fly_list_empty(&c->calls));
    nghttp2_session_del(c->session);
    grpc_strand_fini(&c->strand);
    explicit_bzero(&c->request, sizeof c->request);
    free(c);
}
