/*
 * exec_away - a program in a VM of another node: what the caller says goes there, and what comes
 * back goes to the caller.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/platform/programs/exec/exec_parts.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/model/vmid.h"
#include "proto/rpc/widening.h"

enum { GIVE_MAX = 16 };

struct exec_away {
    struct exec x;
    struct links_stream there;
    uint64_t vm;
    uint8_t token_hash[TOKEN_HASH_SIZE];
    char node[FLY_NAME_SIZE];
    struct rpc_reply got; /* what the caller has not taken */
    bool holds;           /* there is something in it */
};

static bool take(struct exec *x, const Fly__V1__ExecRequest *said)
{
    struct exec_away *a = FLY_CONTAINER(x, struct exec_away, x);
    Fly__V1__SliceExecRequest q = FLY__V1__SLICE_EXEC_REQUEST__INIT;

    if (a->there.stream == NULL) {
        return true; /* `give` tells */
    }
    if (said == NULL) {
        rpc_stream_finish(a->there.stream);
        return true;
    }
    q.what = (Fly__V1__ExecRequest *)(uintptr_t)said;
    if (!x->begun) {
        q.slice = vmid_tag(a->vm);
        q.vm = a->vm;
        q.token_hash = (ProtobufCBinaryData){.len = sizeof a->token_hash, .data = a->token_hash};
    }
    /* what else can go wrong ends the stream, and `give` tells */
    bool sent = rpc_stream_send(a->there.stream, &q.base, 0) != FLY_RESOURCE_EXHAUSTED;
    x->begun = x->begun || sent;
    return sent;
}

static void break_off(struct exec_away *a)
{
    exec_fail(&a->x, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
              "the connection to node %s was lost: the exec session was closed", a->node);
}

static void finish(struct exec_away *a)
{
    struct exec *x = &a->x;

    x->begun = a->got.sent;
    if (a->got.status == FLY_OK) {
        rpc_call_reply(x->call, NULL);
        exec_over(x);
    } else if (a->got.status == FLY_UNAVAILABLE && a->got.detail.size == 0) {
        break_off(a); /* nobody said it */
    } else {
        (x->begun ? rpc_call_fail : rpc_call_turn_away)(x->call, a->got.status, a->got.text,
                                                        a->got.detail);
        exec_over(x);
    }
}

static void give(struct exec *x)
{
    struct exec_away *a = FLY_CONTAINER(x, struct exec_away, x);
    enum rpc_next next = RPC_NEXT_MESSAGE;

    for (int i = 0; i < GIVE_MAX; i++) {
        if (a->there.stream == NULL) {
            break_off(a);
            return;
        }
        if (!a->holds) {
            next = rpc_stream_next(a->there.stream, 0, &a->got);
        }
        if (next == RPC_NEXT_END) {
            finish(a);
        }
        a->holds = next == RPC_NEXT_MESSAGE &&
                   rpc_call_send(x->call, a->got.message) == FLY_RESOURCE_EXHAUSTED;
        if (a->holds) {
            return;
        }
        rpc_reply_fini(&a->got);
        if (next != RPC_NEXT_MESSAGE) {
            return;
        }
    }
    exec_config(x)->ring(exec_config(x)->user);
}

static void end(struct exec *x)
{
    struct exec_away *a = FLY_CONTAINER(x, struct exec_away, x);

    links_stream_close(&a->there);
    rpc_reply_fini(&a->got);
    free(a);
}

void execs_begin_away(struct execs *e, struct rpc_call *call, uint64_t vm, struct rpc_reply *first,
                      const struct gossip_member *owner,
                      const uint8_t token_hash[static TOKEN_HASH_SIZE])
{
    static const struct exec_way way = {.take = take, .give = give, .end = end};
    struct exec_away *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->x.way = &way;
    a->vm = vm;
    memcpy(a->token_hash, token_hash, sizeof a->token_hash);
    (void)fly_copy_string(a->node, sizeof a->node, owner->credential.name);
    if (!exec_begin(e, &a->x, call, first)) {
        free(a);
        return;
    }
    const struct execs_config *config = exec_config(&a->x);
    const struct rpc_call_options options = {.parent = call, .bulk = true};
    a->there.changed = config->ring;
    a->there.user = config->user;
    if (!links_stream_open(config->links, &owner->credential.id, &rpc_slice_exec, &options,
                           &a->there)) {
        exec_fail(&a->x, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE,
                  "node %s, which runs this VM, is unreachable", a->node);
        return;
    }
    rpc_stream_may_stall(a->there.stream);
    if (!a->x.forwards) {
        rpc_stream_widen(a->there.stream);
    }
}
