#include "node/platform/programs/exec/exec.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "fly/v1/slice.pb-c.h"
#include "node/cluster/peers/refusal_cause.h"
#include "node/platform/programs/exec/exec_parts.h"
#include "node/platform/programs/exec/exec_pipes.h"
#include "proto/base/check.h"
#include "proto/rpc/widening.h"

enum { PUMP_MAX = 16 }; /* messages of one caller in one turn */

struct execs {
    struct execs_config config;
    struct fly_list live;
    struct fly_list ended;
    uint32_t count; /* of those that live */
    uint32_t ports; /* how many of these are forwarded connections */
    uint64_t next_id;
};

struct execs *execs_create(const struct execs_config *config)
{
    struct execs *e = calloc(1, sizeof *e);

    FLY_CHECK(e != NULL);
    e->config = *config;
    fly_list_init(&e->live);
    fly_list_init(&e->ended);
    return e;
}

void execs_destroy(struct execs *e)
{
    FLY_CHECK(e == NULL || (fly_list_empty(&e->live) && fly_list_empty(&e->ended)));
    free(e);
}

const struct execs_config *exec_config(const struct exec *x)
{
    return &x->all->config;
}

/* --- the end --- */

void exec_over(struct exec *x)
{
    x->call = NULL;
    x->all->count--;
    x->all->ports -= x->forwards;
    fly_list_drop(&x->link);
    fly_list_append(&x->all->ended, &x->link);
    x->all->config.ring(x->all->config.user);
}

void exec_fail(struct exec *x, enum fly_status status, Fly__V1__Reason reason, const char *format,
               ...)
{
    char text[REFUSAL_TEXT_SIZE];
    struct refusal r;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    refusal_set(&r, status, reason, status == FLY_UNAVAILABLE, NULL, "%s", text);
    if (x->begun) {
        refusal_send(x->call, &r);
    } else {
        refusal_turn_away(x->call, &r);
    }
    exec_over(x);
}

static void free_ended(struct execs *e)
{
    struct fly_list *next = NULL;

    for (struct fly_list *at = e->ended.next; at != &e->ended; at = next) {
        struct exec *x = FLY_CONTAINER(at, struct exec, link);
        next = at->next;
        rpc_reply_fini(&x->held);
        x->way->end(x);
    }
    fly_list_init(&e->ended);
}

void execs_stop(struct execs *e)
{
    while (!fly_list_empty(&e->live)) {
        exec_fail(FLY_CONTAINER(e->live.next, struct exec, link), FLY_UNAVAILABLE,
                  FLY__V1__REASON__REASON_STOPPING,
                  "the node is stopping: the exec session was closed, but the VM keeps running");
    }
    free_ended(e);
}

/* --- what the caller says --- */

static const Fly__V1__ExecRequest *request_in(const ProtobufCMessage *message)
{
    static const Fly__V1__ExecRequest nothing = FLY__V1__EXEC_REQUEST__INIT;

    if (message->descriptor == &fly__v1__slice_exec_request__descriptor) {
        const Fly__V1__ExecRequest *what = ((const Fly__V1__SliceExecRequest *)message)->what;
        return what != NULL ? what : &nothing;
    }
    return (const Fly__V1__ExecRequest *)message;
}

/* False: nothing has come, or the call is over. */
static bool hear(struct exec *x)
{
    enum rpc_next next = rpc_call_next(x->call, 0, &x->held);

    if (next == RPC_NEXT_MESSAGE) {
        x->said = request_in(x->held.message);
        return true;
    }
    x->silent = next == RPC_NEXT_END && x->held.status == FLY_OK;
    if (next == RPC_NEXT_END && !x->silent) {
        rpc_call_fail(x->call, x->held.status, x->held.text, (struct fly_bytes){.size = 0});
        exec_over(x);
    }
    rpc_reply_fini(&x->held);
    return x->silent;
}

void exec_pump(struct exec *x)
{
    int taken = 0;

    if (rpc_call_cancelled(x->call)) {
        rpc_call_fail(x->call, FLY_CANCELLED, "the caller disconnected",
                      (struct fly_bytes){.size = 0});
        exec_over(x);
        return;
    }
    for (; x->call != NULL && !x->silent && taken < PUMP_MAX; taken++) {
        if (x->said == NULL && !hear(x)) {
            break;
        }
        if (!x->way->take(x, x->said)) {
            break;
        }
        x->said = NULL;
        rpc_reply_fini(&x->held);
    }
    if (taken == PUMP_MAX) {
        x->all->config.ring(x->all->config.user);
    }
    if (x->call != NULL) {
        x->way->give(x);
    }
}

void execs_turn(struct execs *e)
{
    struct fly_list *next = NULL;

    for (struct fly_list *at = e->live.next; at != &e->live; at = next) {
        next = at->next;
        exec_pump(FLY_CONTAINER(at, struct exec, link));
    }
    free_ended(e);
}

/* --- the beginning --- */

static void on_changed(void *user, struct rpc_call *call)
{
    const struct execs *e = user;

    (void)call;
    e->config.ring(e->config.user);
}

static bool take_in(struct execs *e, struct exec *x, struct rpc_call *call)
{
    struct refusal r;

    if (x->forwards ? e->ports == EXEC_PORTS_MAX : e->count - e->ports == EXECS_MAX) {
        refusal_set(&r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, true,
                    "try again when another session has ended",
                    "this node has reached its limit of %d %s",
                    x->forwards ? EXEC_PORTS_MAX : EXECS_MAX,
                    x->forwards ? "forwarded connections" : "exec sessions");
        refusal_turn_away(call, &r);
        return false;
    }
    e->count++;
    e->ports += x->forwards;
    x->all = e;
    x->id = ++e->next_id;
    x->call = call;
    fly_list_append(&e->live, &x->link);
    rpc_call_watch(call, on_changed, e);
    e->config.ring(e->config.user);
    return true;
}

bool exec_wants_port(const struct rpc_reply *first)
{
    const Fly__V1__ExecStart *start = request_in(first->message)->start;

    return start != NULL && start->port != 0;
}

bool exec_may_start(struct exec *x)
{
    struct fly_error error;

    if (exec_check(x->said->start, &error) == FLY_OK) {
        return true;
    }
    refuse_spec(x->call, &error, error.status == FLY_FAILED_PRECONDITION);
    exec_over(x);
    return false;
}

void exec_fail_at_keeper(struct exec *x, const char *error)
{
    exec_fail(x, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, "%s%s",
              x->has_old_keeper ? "the VM's keeper is too old: replace it with 'flyrpc restart', "
                                  "and try again. It answered: "
                                : "",
              error);
}

void exec_open_keeper(struct exec *x, uint64_t vm)
{
    if (!x->all->config.open(x->all->config.user, vm, x->id)) {
        exec_fail(x, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED,
                  "this host's agent is restarting or busy: try again");
    }
}

bool exec_begin(struct execs *e, struct exec *x, struct rpc_call *call, struct rpc_reply *first)
{
    x->forwards = first != NULL && exec_wants_port(first);
    if (!take_in(e, x, call)) {
        return false;
    }
    /* A connection to a port may idle for days, and would keep its credit all that time. */
    if (first != NULL && !x->forwards) {
        rpc_call_widen(call);
    }
    if (first != NULL) {
        rpc_call_may_stall(call); /* a link between nodes also carries etcd, and other users */
        rpc_reply_move(&x->held, first);
        x->said = request_in(x->held.message);
    }
    return true;
}

void execs_opened(struct execs *e, uint64_t ticket, int fd, const struct fly_error *error)
{
    for (struct fly_list *at = e->live.next; at != &e->live; at = at->next) {
        struct exec *x = FLY_CONTAINER(at, struct exec, link);
        if (x->id == ticket) {
            x->has_old_keeper = error->status == FLY_UNIMPLEMENTED;
            x->way->opened(x, fd, error);
            return;
        }
    }
    if (fd >= 0) {
        (void)close(fd); /* the call ended meanwhile */
    }
}
