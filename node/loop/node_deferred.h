/* node_deferred - calls that wait while a slice's log moves, or while a peer stops or starts. */
#ifndef FLY_NODE_LOOP_NODE_DEFERRED_H
#define FLY_NODE_LOOP_NODE_DEFERRED_H

#include "proto/rpc/server.h"

enum { DEFERRED_MAX = 8192 };

/* All zero: empty. */
struct deferred_calls {
    struct deferred_call *first;
    struct deferred_call *last;
    size_t count;
};

/* False: too many calls wait. */
bool deferred_add(struct deferred_calls *calls, struct rpc_call *call, int64_t due_ms);
/* Removes the call that has waited longest; NULL: there is none. */
struct rpc_call *deferred_take(struct deferred_calls *calls, int64_t *due_ms);

#endif
