/*
 * front_exec - Exec: whose VM it is and which node has it. Then it goes its own way (node/exec).
 */
#include "node/exec/exec.h"
#include "node/front/core/front_parts.h"

static void refuse(struct rpc_call *call, enum fly_status status, Fly__V1__Reason reason,
                   const char *text)
{
    front_turn_away(call, status, reason, status == FLY_UNAVAILABLE, NULL, "%s", text);
}

void front_exec_here(struct front *f, struct rpc_call *call, int64_t expires_ms, uint64_t vm,
                     struct rpc_reply *first)
{
    struct fly_error error;

    if (front_runs_program(f, vm, &error)) {
        execs_begin_here(f->config.execs, call, expires_ms, vm, first);
    } else {
        refuse(call, error.status, FLY__V1__REASON__REASON_NONE, error.text);
    }
}

void front_exec_begin(struct front *f, struct rpc_call *call, uint64_t vm, struct rpc_reply *first)
{
    const struct gossip_member *owner = NULL;
    int64_t expires_ms = front_user(call)->expires_ms;
    uint8_t hash[TOKEN_HASH_SIZE];

    if (f->stopping) {
        refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, "the node is stopping");
    } else if (front_is_here(f, vm)) {
        front_exec_here(f, call, expires_ms, vm, first);
    } else if ((owner = front_owner_away(f, call, vmid_tag(vm), hash)) != NULL) {
        execs_begin_away(f->config.execs, call, expires_ms, vm, first, owner, hash);
    } else {
        front_refuse_away(call);
    }
}
