/*
 * vm - look-ups and lifecycle calls for existing VMs.
 */
#ifndef FLY_NODE_VMS_VM_H
#define FLY_NODE_VMS_VM_H

#include "node/server/handler.h"

typedef void front_vm_found(struct front *f, const struct front_request *in, const struct vm *vm);
/* Finds one VM by its id or a unique prefix, or refuses the call. `first` is moved; may be NULL. */
void front_look_up(struct front *f, struct rpc_call *call, front_vm_found *found, const char *text,
                   struct rpc_reply *first, struct owner_now now);

/* Answers the call with a ListReply. The call must keep what `request` points to. */
void front_list_vms(struct front *f, const struct front_request *in,
                    const Fly__V1__ListRequest *request);

/* Whether the user may destroy this VM of the owner's slice. False: refused here. */
bool front_may_destroy(const struct front *f, struct rpc_call *call, struct owner *owner,
                       const struct gate_peer *user, uint64_t vm);
/* Like front_owns_vm, for a call that keeps the VM longer. */
bool front_may_extend(struct rpc_call *call, struct owner *owner, const struct gate_peer *user,
                      uint64_t vm);

/* Sends a change of one VM to its slice. The `answer` of the call's row gets the outcome. */
void front_change_begin(struct front *f, struct rpc_call *call, struct owner_call *c,
                        struct owner_now now);
/* Ends such a call, whose answer has no VM. */
void front_change_refuse(struct front *f, struct rpc_call *call, const struct owner_answer *a);

void front_query_abandon(struct front *f);

/* Whether the slice here has destroyed this VM, or never had it. */
bool front_vm_is_gone(const struct front *f, uint64_t vm);

/* The answer to a DESTROY that nobody at this edge asked for. */
void front_destroy_release(struct front *f, const struct owner_answer *a, struct owner_now now);
void front_destroy_answer(struct front *f, const struct owner_answer *answer, struct owner_now now);
void front_destroy_not_sent(struct front *f, uint64_t cookie);
void front_destroy_lost(struct front *f, uint64_t cookie, struct owner_now now);
/* Ends the calls that are due. A slice on this node never answers while its log has no quorum. */
void front_destroy_tick(struct front *f, struct owner_now now);
int64_t front_destroy_deadline(const struct front *f);
/* Ends every one that waits: its outcome is not known. */
void front_destroy_abandon(struct front *f, struct owner_now now);

#endif
