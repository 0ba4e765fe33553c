/* handover - an edge that is being removed gives its detached waiters to other edges. */
#ifndef FLY_NODE_DETACHED_HANDOVER_H
#define FLY_NODE_DETACHED_HANDOVER_H

#include "node/server/method.h"

/* Must answer the call. */
typedef void handover_done(struct front *f, struct rpc_call *call);

/* For a call of Admin.Leave. Runs `done` once this node's disk has no waiter's token. If a waiter
 * remains whose loss the request does not accept, it refuses the call instead. */
void detached_hand_over(struct front *f, struct rpc_call *call, handover_done *done);

#endif
