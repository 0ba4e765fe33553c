/*
 * calls - what a peer does when an admin applies or exports the cluster's machines file.
 *
 * feature.c has checked the admin's token, and has unwrapped the request if an edge forwarded it.
 */
#ifndef FLY_NODE_CLUSTER_FILE_CALLS_H
#define FLY_NODE_CLUSTER_FILE_CALLS_H

#include "node/cluster_file/replica.h"

enum {
    FILE_ANSWER_MS = 300,   /* for an answer to reach its caller */
    FILE_CALL_LOOK_MS = 5,  /* between the looks of a call that waits */
    FILE_CONFIRM_MS = 2000, /* a call waits so long for the other peers' votes */
};

/* When a wait must end, so that the caller learns the reason before its deadline. */
static inline int64_t file_call_limit(const struct rpc_call *call, int64_t now_ms, int64_t wait_ms)
{
    const int64_t deadline_ms = rpc_call_deadline_ms(call);

    return earlier_ms(now_ms + wait_ms,
                      deadline_ms != 0 ? deadline_ms - FILE_ANSWER_MS : INT64_MAX);
}

/* `applies` counts the calls that are under way. The function takes the text over. */
void file_serve_apply(struct file_replica *r, const struct front_request *in,
                      ProtobufCBinaryData text, uint32_t *applies);
void file_serve_export(struct file_replica *r, const struct front_request *in);

#endif
