/*
 * replacement - names, in an answer about an allocation, the VM that a drain has put in its place.
 *
 * The edge asks every slice for the owner's VM with the drain's key (proto/model/drain_key.h). The
 * link therefore outlives the old VM's record. If a
 * slice does not answer in time, the answer goes out without the name.
 */
#ifndef FLY_NODE_VMS_REPLACEMENT_H
#define FLY_NODE_VMS_REPLACEMENT_H

#include "node/server/handler.h"

/* Whether a drain may be moving this VM now, which is so only on a cordoned machine. */
bool replacement_may_be_underway(const struct front *f, const Fly__V1__Vm *vm);

/* Like rpc_call_reply, but sets `replaced_by` in the reply's VMs. Copies the reply if it must wait.
 */
void replacement_reply(struct front *f, struct rpc_call *call, const ProtobufCMessage *reply);

/* Like refusal_turn_away, for a VM that has ended or is forgotten. `owner` NULL: the caller. */
void replacement_refuse(struct front *f, struct rpc_call *call, const struct refusal *refusal,
                        uint64_t vm, const char *owner);

#endif
