/*
 * front_exec - Exec: whose VM it is and which node has it. Then it goes its own way
 * (node/platform/programs/exec).
 */
#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/platform/platform_base/handler.h"
#include "node/platform/programs/exec/exec.h"
#include "node/platform/programs/programs.h"

static void refuse(struct rpc_call *call, enum fly_status status, Fly__V1__Reason reason,
                   const char *text)
{
    front_turn_away(call, status, reason, status == FLY_UNAVAILABLE, NULL, "%s", text);
}

static void front_exec_here(struct front *f, struct rpc_call *call, uint64_t vm,
                            struct rpc_reply *first)
{
    struct fly_error error;

    if (front_runs_program(f, vm, &error)) {
        execs_begin_here(f->config.platform->execs, call, vm, first);
    } else {
        refuse(call, error.status, FLY__V1__REASON__REASON_NONE, error.text);
    }
}

static void front_exec_begin(struct front *f, struct rpc_call *call, uint64_t vm,
                             struct rpc_reply *first)
{
    const struct gossip_member *owner = NULL;
    uint8_t hash[TOKEN_HASH_SIZE];

    if (f->stopping) {
        refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, "the node is stopping");
    } else if (front_is_here(f, vm)) {
        front_exec_here(f, call, vm, first);
    } else if ((owner = front_owner_away(f, call, vmid_tag(vm), hash)) != NULL) {
        execs_begin_away(f->config.platform->execs, call, vm, first, owner, hash);
    } else {
        front_refuse_away(call);
    }
}

static void on_found(struct front *f, const struct front_request *in, const struct vm *vm)
{
    if (front_may_operate(f, in, vm)) {
        front_exec_begin(f, in->call, vm->id, in->first);
    }
}

static void on_user_start(void *front, struct rpc_call *call, struct rpc_reply *first)
{
    const Fly__V1__ExecStart *start = ((const Fly__V1__ExecRequest *)first->message)->start;

    front_look_up(front, call, on_found, start != NULL ? start->vm : "", first, host_now());
}

static void on_edge_start(void *front, struct rpc_call *call, struct rpc_reply *first)
{
    struct front *f = front;
    const Fly__V1__SliceExecRequest *q = (const Fly__V1__SliceExecRequest *)first->message;
    const struct gate_peer *user =
        front_user_here(f, call, q->slice, TOKEN_SCOPE_EXEC, q->token_hash, host_now());

    if (user != NULL && front_may_operate_here(f, call, host_owner(f->host), user, q->vm)) {
        front_exec_here(f, call, q->vm, first);
    }
}

static void exec_for_user(struct front *f, const struct front_request *in)
{
    execs_wait(f->config.platform->execs, in->call, on_user_start, f);
}

static void exec_for_edge(struct front *f, const struct front_request *in)
{
    execs_wait(f->config.platform->execs, in->call, on_edge_start, f);
}

const struct front_method exec_methods[] = {
    {&rpc_edge_exec, .scope = TOKEN_SCOPE_EXEC, .route = ROUTE_EDGE, .handle = exec_for_user},
    {&rpc_slice_exec, .roles = NODE_ROLE_EDGE, .handle = exec_for_edge},
    {.method = NULL},
};
