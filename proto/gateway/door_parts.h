/* door_parts - what the files of the door share. Nobody else includes it. */
#ifndef FLY_PROTO_GATEWAY_DOOR_PARTS_H
#define FLY_PROTO_GATEWAY_DOOR_PARTS_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "fly/v1/nng.pb-c.h"
#include "proto/base/bytes.h"
#include "proto/base/list.h"
#include "proto/gateway/door.h"
#include "proto/gateway/door_pool.h"
#include "proto/rpc/timer.h"
#include "proto/rpc/transport.h"

enum {
    DOOR_HEAD_MAX = 8 * 4,                /* as many devices between as nng lets through */
    DOOR_MESSAGE_MAX = (1 << 20) + 16384, /* what the server takes, and what stands around it */
    DOOR_MEMORY_MAX = 128 << 20,
};

struct door {
    struct transport_config transport;
    struct transport_budget budget;
    struct transport_listener *listener;
    struct door_pool *pool;
    uint32_t connections_max;
    atomic_size_t memory; /* of requests under way, and of large ones that are not whole yet */

    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct fly_list lines;
    struct fly_list origins;
    uint32_t line_count; /* not disposed */
    bool closing;
};

/* The connections from one address, which share a part of the door's budget. */
struct door_origin {
    struct fly_list node;
    uint64_t id;
    uint32_t line_count; /* not disposed; under the door's lock */
    struct transport_share share;
};

/* A connection. */
struct door_line {
    struct door *door;
    struct door_origin *origin;
    struct transport *transport;
    struct fly_list node;
    struct rpc_timer timer;
    atomic_uint calls; /* in progress */
    bool evicted;      /* under the door's lock */

    /* under the transport's lock: */
    int64_t begun_ms; /* a greeting or message that is not whole; 0: none */
    bool armed;

    /* the reader's own: */
    bool greeted;
    size_t begun;  /* counted in the door's memory */
    uint64_t skip; /* bytes of a message that was refused */
};

/* What came before a request is what its answer begins with: the way back. */
struct door_head {
    uint8_t bytes[DOOR_HEAD_MAX];
    size_t size;
};

/* A call between its request and its answer; freed with all that the request points to. */
struct door_call {
    struct door_line *line; /* holds its transport */
    struct door_head head;
    struct door_lease lease;
    const struct rpc_method *method; /* NULL: HELLO's answer is wanted */
    const ProtobufCMessage *request;
    struct frame_trace trace;
    int64_t until_ms;
    size_t memory; /* counted in the door's */
};

/* door_answer.c: to a request of this line; the body may be NULL. A reader that takes nothing is
 * cut off. */
void door_answer(struct door_line *line, const struct door_head *head, Fly__V1__NngReply *reply,
                 const ProtobufCMessage *body);
/* A REQ socket resends a request by itself, and the door cannot tell a first copy from a later one.
 * `untouched` must therefore hold for every copy. */
void door_refuse(struct door_line *line, const struct door_head *head, enum fly_status status,
                 const char *text, bool untouched);

/* The same for a call, which is then gone. */
void door_call_refuse(struct door_call *call, enum fly_status status, const char *text);
void door_call_answer(struct door_call *call, const struct rpc_reply *reply);
/* HELLO's own answer. */
void door_call_hello(struct door_call *call, struct fly_bytes hello);

/* door_call.c: a whole message behind its head. */
void door_call_take(struct door_line *line, const struct door_head *head, struct fly_bytes bytes);

#endif
