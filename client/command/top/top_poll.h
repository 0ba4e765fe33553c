/*
 * top_poll - a question that is asked again and again beside a stream, without waiting for its
 * answer.
 */
#ifndef FLY_CLIENT_COMMAND_TOP_TOP_POLL_H
#define FLY_CLIENT_COMMAND_TOP_TOP_POLL_H

#include <pthread.h>

#include "client/lib/session/session.h"

enum { POLL_TIMEOUT_MS = 2500 };

/* A call that is made again and again, beside the stream. */
struct poll_call {
    const struct rpc_method *method;
    const ProtobufCMessage *request;
    int64_t every_ms;
    int64_t next_ms;
    bool under_way; /* the feed's thread's */
    pthread_mutex_t lock;
    bool done;
    struct rpc_reply reply;
};

void poll_init(struct poll_call *poll, const struct rpc_method *method,
               const ProtobufCMessage *request, int64_t every_ms);
/* After the session's end. */
void poll_fini(struct poll_call *poll);
/* Asks if it is time. */
void poll_begin(struct session *session, struct poll_call *poll, int64_t now);
/* The answer that has come since, if one has; to be finished. */
bool poll_end(struct poll_call *poll, struct rpc_reply *out);

#endif
