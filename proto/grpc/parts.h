/*
 * parts - what the files of the gRPC listener share. Nothing else includes this header.
 *
 *   listener.c ▶ connection.c (HTTP/2) ▶ call.c (relaying) ▶ response.c ▶ buffer.c
 *
 * A connection's strand guards the connection and its calls. Callbacks from other threads only post
 * events. A connection lives as long as its transport, and each call holds the transport.
 */
#ifndef FLY_GRPC_PARTS_H
#define FLY_GRPC_PARTS_H

#include <nghttp2/nghttp2.h>
#include <stdatomic.h>

#include "proto/gateway/door_pool.h"
#include "proto/grpc/headers.h"
#include "proto/grpc/listener.h"
#include "proto/grpc/strand.h"
#include "proto/rpc/timer.h"
#include "proto/rpc/transport.h"

enum {
    GRPC_PREFIX_SIZE = 5,      /* before each message: the compression flag and the length */
    GRPC_UNSENT_MAX = 32 << 10 /* a stream with more unsent bytes produces no further message */
};

struct grpc_listener {
    struct transport_config transport;
    struct transport_listener *socket;
    struct door_pool *pool;
    struct grpc_reflection *reflection;
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *options;
    uint32_t connections_max;
    int64_t patience_ms;
    atomic_uint watch_round; /* counts the calls of grpc_listener_end_watches */

    pthread_mutex_t memory_lock; /* these two */
    size_t memory;               /* of message buffers */
    struct fly_list shares;      /* that have any of it */

    pthread_mutex_t lock; /* all below */
    pthread_cond_t changed;
    struct fly_list connections; /* oldest first, until they are closed or evicted */
    uint32_t listed;
    uint32_t count; /* not freed */
    bool draining;
};

enum grpc_connection_event {
    GRPC_WRITABLE = 1 << 0,
    GRPC_TIMER = 1 << 1,
    GRPC_DRAIN = 1 << 2,
    GRPC_CLOSED = 1 << 3,
    GRPC_END_WATCHES = 1 << 4,
};

struct grpc_connection {
    struct grpc_listener *listener;
    struct transport *transport;
    struct fly_list node;      /* under the listener's lock */
    unsigned unposted;         /* events for all connections; under the listener's lock */
    atomic_bool authenticated; /* a call has had a valid token */
    _Atomic int64_t unused_ms; /* since when it has no call; INT64_MAX: it has one */
    struct grpc_strand strand;
    struct grpc_task task;
    struct rpc_timer timer;

    nghttp2_session *session; /* NULL: closed */
    struct fly_list calls;
    uint32_t anonymous_calls;
    uint32_t opening_calls; /* that made the pool open a channel, and wait for it */
    uint32_t invalid_frames;
    size_t memory;
    int64_t timer_ms; /* when the timer is due */
    int64_t idle_ms;  /* when the connection was accepted, or its latest call ended */
    int64_t close_ms; /* 0, or the session is over and the socket closes at this time */
    bool heard;       /* the client has sent bytes */
    bool greeted;     /* the client has sent its preface */
    bool going_away;
    struct grpc_request request; /* HTTP/2 sends one header block at a time */
};

/* Bytes that are appended at `size` and consumed at `start`. */
struct grpc_buffer {
    uint8_t *data;
    size_t start;
    size_t size;
    size_t capacity;
    struct grpc_share *share; /* that it is charged to; NULL: it is too small to count */
};

/* Each of the first three events reports the end of an operation that refers to the call. */
enum grpc_call_event {
    GRPC_LEASED = 1 << 0,
    GRPC_REPLIED = 1 << 1,
    GRPC_STREAM_CLOSED = 1 << 2,
    GRPC_CHANGED = 1 << 3,
};

struct grpc_call {
    struct grpc_connection *connection;
    struct fly_list node;
    struct grpc_task task;
    int32_t id;
    struct grpc_target target;
    struct frame_trace trace;
    int64_t deadline_ms;  /* INT64_MAX: none */
    int64_t patience_ms;  /* when more of the request must have arrived; INT64_MAX: no limit */
    unsigned watch_round; /* the listener's, when the call began */
    bool anonymous;
    uint64_t holder; /* its user, once the server has accepted its token; else 0 */

    /* toward the client: */
    struct grpc_buffer in;
    struct grpc_buffer out;
    size_t unconsumed;              /* received bytes for which the client has no new window yet */
    struct grpc_trailers *trailers; /* of an error that follows `out` */
    bool request_ended;
    bool responding; /* the response headers are submitted */
    bool finished;   /* the status is decided */
    bool gone;       /* the HTTP/2 stream is closed */

    /* toward the server: */
    unsigned pending; /* events that will still be posted */
    struct door_lease lease;
    bool opening;
    bool started;
    uint32_t unary_id;
    struct rpc_stream *stream;
    struct rpc_job close_job;
    struct rpc_reply reply; /* written by the thread that posts LEASED or REPLIED */
};

/* Any thread. */
static inline void grpc_post(struct grpc_connection *c, struct grpc_task *task, unsigned events)
{
    struct transport *transport = c->transport;

    transport_hold(transport);
    grpc_strand_post(&c->strand, task, events);
    transport_drop(transport);
}

/* The remaining functions run in the connection's strand, unless noted. */

/* Ensures a GRPC_TIMER event at this time or earlier. */
static inline void grpc_wake_at(struct grpc_connection *c, int64_t due_ms)
{
    if (due_ms < c->timer_ms && c->session != NULL) {
        c->timer_ms = due_ms;
        transport_hold(c->transport); /* the timer's, which may fire at once */
        if (!rpc_timer_arm(&c->timer, due_ms)) {
            transport_drop(c->transport);
        }
    }
}

/* buffer.c. Room for `size` more bytes, or NULL if a memory limit is reached. */
uint8_t *grpc_buffer_extend(struct grpc_call *call, struct grpc_buffer *buffer, size_t size);
void grpc_buffer_consume(struct grpc_call *call, struct grpc_buffer *buffer, size_t size);
void grpc_buffer_clear(struct grpc_call *call, struct grpc_buffer *buffer);

static inline struct fly_bytes grpc_buffer_bytes(const struct grpc_buffer *buffer)
{
    if (buffer->data == NULL) {
        return (struct fly_bytes){.size = 0};
    }
    return (struct fly_bytes){buffer->data + buffer->start, buffer->size - buffer->start};
}

/* response.c. All of these do nothing once the call is finished or gone. */
void grpc_respond(struct grpc_call *call, const ProtobufCMessage *message);
/* Sends the reply's message, if it has one, and its status. */
void grpc_finish(struct grpc_call *call, const struct rpc_reply *reply);
/* The listener's own error. */
void grpc_fail(struct grpc_call *call, enum fly_status status, const char *text);
/* The same before any message, with another HTTP status. */
void grpc_reject(struct grpc_call *call, unsigned http_status, const struct fly_error *error);

/* call.c */
struct grpc_call *grpc_call_create(struct grpc_connection *c, int32_t id);
/* The connection's `request` holds all headers of this call. */
void grpc_call_begin(struct grpc_call *call);
void grpc_call_receive(struct grpc_call *call, const uint8_t *data, size_t size);
/* Ends the call if it is overdue. Returns when to ask again. */
int64_t grpc_call_expire(struct grpc_call *call, int64_t now_ms);
/* Ends the call if it is a watch from before the latest grpc_listener_end_watches. */
void grpc_call_end_watch(struct grpc_call *call);
/* Does all that is possible now. May free the call. */
void grpc_call_advance(struct grpc_call *call, unsigned events);

/* connection.c; not in a strand. */
void grpc_connection_configure(struct grpc_listener *listener);
struct grpc_connection *grpc_connection_create(struct grpc_listener *listener,
                                               struct transport *transport);
void grpc_connection_destroy(struct grpc_connection *c);
/* As transport_events.received. */
size_t grpc_connection_receive(void *user, const uint8_t *data, size_t size, size_t *wanted);

#endif
