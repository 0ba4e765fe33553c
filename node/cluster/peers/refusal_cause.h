/* refusal_cause - sends and reads the cause of a refusal. */
#ifndef FLY_NODE_CLUSTER_PEERS_REFUSAL_CAUSE_H
#define FLY_NODE_CLUSTER_PEERS_REFUSAL_CAUSE_H

#include "node/cluster/peers/answer.h"
#include "proto/model/cause.h"

/* Turns a request away as invalid. `is_newer`: it has a field that this release does not know. */
void refuse_spec(struct rpc_call *call, const struct fly_error *error, bool is_newer);
/* `detail` is that of a failed reply, and may be empty. */
Fly__V1__Cause refusal_stated_cause(struct fly_bytes detail);

#endif
