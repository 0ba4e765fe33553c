/*
 * part_calls - the calls of transfers that keep several parts in flight (UploadRequest in
 * edge.proto).
 *
 * Parts that are ahead share one budget on a node. Each reply states a window that shrinks as the
 * budget fills, and the node turns away what still exceeds it. A part that is not ahead always
 * passes, so every transfer makes progress. A host works on one part of a transfer at a time, so a
 * wide window takes no more of its agent than a narrow one. The loop's thread only.
 */
#ifndef FLY_NODE_SERVER_PART_CALLS_H
#define FLY_NODE_SERVER_PART_CALLS_H

#include "node/server/forward.h"

enum {
    PARTS_BYTES_MAX = 16 << 20,
    /* A server's out-buffer for one connection. Streams and parts that are ahead get only half. */
    PARTS_OUT_MAX = 10 << 20,
    PARTS_LEAST_BYTES = 64 << 10, /* a smaller part counts as this, which bounds their number */
};

struct part {
    uint64_t pipeline; /* as in the request */
    bool ahead;
    size_t bytes; /* of the request's data, or of the largest reply */
};

/* The window for a reply: at most `most`, which may be that of the next node. */
uint32_t parts_window(const struct front *f, uint32_t most);

/* Like front_forward, for a method whose reply has the field `window`. True also if it has refused
 * the call. */
bool parts_forward(struct front *f, struct rpc_call *call, struct remote_call remote,
                   struct part part, forward_done *done);

/* Works on the call that has this cookie in f->served, and leads to one parts_end. */
typedef void part_start(struct front *f, uint64_t cookie, const char *subject);
/* Refuses the call, or runs `start` once the transfer's earlier parts have ended. */
void parts_serve(struct front *f, struct rpc_call *call, const char *subject, struct part part,
                 part_start *start);
/* After the call was answered. If the part has failed, those that wait behind it are refused. */
void parts_end(struct front *f, uint64_t cookie, bool failed);

#endif
