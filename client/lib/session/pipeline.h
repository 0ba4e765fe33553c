/*
 * pipeline - keeps several calls of one transfer in flight, and returns their replies in order.
 *
 * Calls go ahead only as far as both the node's window and the measured one allow. If one of them
 * fails in a way that may pass, the pipeline gives up all of them, and the transfer continues with
 * one call alone, which has the retries of session_call_again. Every call must be repeatable.
 */
#ifndef FLY_CLIENT_SESSION_PIPELINE_H
#define FLY_CLIENT_SESSION_PIPELINE_H

#include "client/lib/session/session.h"
#include "proto/wire/window.h"

struct pipeline_part {
    const ProtobufCMessage *request; /* borrowed until the next part is made */
    size_t bytes;                    /* of its data, or of the largest reply */
    uint64_t tag;                    /* the caller's; pipeline_next returns it with the reply */
    bool alone;                      /* no call may follow before the reply; never with `ahead` */
};

/* Without `ahead`, nothing is in flight: the part begins where the last reply says, and false means
 * that `failure` is filled. With `ahead`, it follows the previous part, and false means "not now".
 */
typedef bool pipeline_make(void *user, bool ahead, struct pipeline_part *part,
                           struct failure *failure);

struct pipeline_config {
    struct session *session;
    const struct rpc_method *method;
    int64_t timeout_ms; /* of each call, counted from the reply before it */
    uint32_t part_bytes;
    pipeline_make *make;
    void *user;
};

struct pipeline;

struct pipeline *pipeline_create(const struct pipeline_config *config);
/* NULL is fine. */
void pipeline_destroy(struct pipeline *p);
/* Sends what fits, and waits for the oldest call. Finish `reply` and `failure` in every case. */
enum fly_status pipeline_next(struct pipeline *p, struct rpc_reply *reply, uint64_t *tag,
                              struct failure *failure);
/* Takes the field `window` of a reply. Until then, and after 0, calls go one at a time. */
void pipeline_allow(struct pipeline *p, uint32_t window);
/* Gives up the calls in flight, because they do not follow what the node has. */
void pipeline_drop(struct pipeline *p);

#endif
