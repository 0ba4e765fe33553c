/*
 * exec_wait - a call whose first message has not come: it says which VM it is about.
 */
#include <stdlib.h>

#include "node/platform/programs/exec/exec_parts.h"
#include "proto/base/check.h"

struct exec_wait {
    struct exec x;
    execs_first *first;
    void *user;
};

static bool take(struct exec *x, const Fly__V1__ExecRequest *said)
{
    const struct exec_wait *w = FLY_CONTAINER(x, struct exec_wait, x);
    struct rpc_call *call = x->call;
    struct rpc_reply first;

    if (said == NULL) {
        exec_fail(x, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                  "a command is required");
        return false;
    }
    rpc_reply_move(&first, &x->held);
    exec_over(x);
    w->first(w->user, call, &first);
    rpc_reply_fini(&first);
    return false;
}

static void give(struct exec *x)
{
    (void)x; /* there is nothing yet */
}

static void end(struct exec *x)
{
    free(FLY_CONTAINER(x, struct exec_wait, x));
}

void execs_wait(struct execs *e, struct rpc_call *call, execs_first *first, void *user)
{
    static const struct exec_way way = {.take = take, .give = give, .end = end};
    struct exec_wait *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->x.way = &way;
    w->first = first;
    w->user = user;
    if (!exec_begin(e, &w->x, call, NULL)) {
        free(w);
    }
}
