/*
 * exec_parts - what exec.c knows of each program, whichever way leads to it.
 */
#ifndef FLY_NODE_PROGRAMS_EXEC_EXEC_PARTS_H
#define FLY_NODE_PROGRAMS_EXEC_EXEC_PARTS_H

#include "fly/v1/edge.pb-c.h"
#include "node/cluster/peers/answer.h"
#include "node/platform/programs/exec/exec.h"
#include "proto/base/list.h"

struct exec;

struct exec_way {
    /* Takes what the caller said; NULL: it says no more. False: not now, ask again. */
    bool (*take)(struct exec *x, const Fly__V1__ExecRequest *said);
    /* Hands the caller what there is. May end the call. */
    void (*give)(struct exec *x);
    /* Takes the connection to the VM's keeper; -1: there is none. NULL: it asked for none. */
    void (*opened)(struct exec *x, int fd, const struct fly_error *error);
    /* The call has ended: frees it all, now or when its handles have closed. */
    void (*end)(struct exec *x);
};

/* The first member of what a way needs itself. */
struct exec {
    struct fly_list link;
    struct execs *all;
    uint64_t id;
    struct rpc_call *call;
    const struct exec_way *way;
    struct rpc_reply held;            /* of the caller: not taken yet */
    const Fly__V1__ExecRequest *said; /* in it; NULL: nothing is held */
    bool silent;                      /* the caller says no more */
    bool begun;                       /* the program may run, or have run */
    bool has_old_keeper;              /* which may not know the request */
    bool forwards;                    /* it is a connection to a port */
};

const struct execs_config *exec_config(const struct exec *x);
/* x is all zero but for `way`. `first` is moved; NULL: nothing was said yet.
 * False: refused here, x is the caller's to free. */
bool exec_begin(struct execs *e, struct exec *x, struct rpc_call *call, struct rpc_reply *first);
/* Whether the first message of a call asks for a connection to a port. */
bool exec_wants_port(const struct rpc_reply *first);
/* Whether the first message is valid. False: refused here. */
bool exec_may_start(struct exec *x);
/* Fails the call with the error of the VM's keeper. */
void exec_fail_at_keeper(struct exec *x, const char *error);
/* Asks for a connection to the VM's keeper, which `opened` gets, or else fails the call. */
void exec_open_keeper(struct exec *x, uint64_t vm);
/* exec_port.c: execs_begin_here for such a call. */
void exec_port_begin(struct execs *e, struct rpc_call *call, uint64_t vm, struct rpc_reply *first);
/* Moves on what can be moved. */
void exec_pump(struct exec *x);
/* The call was answered: `end` follows in the next turn. */
void exec_over(struct exec *x);
/* Answers it with a refusal; while nothing was begun, as one after which the caller may try again.
 */
__attribute__((format(printf, 4, 5))) void
exec_fail(struct exec *x, enum fly_status status, Fly__V1__Reason reason, const char *format, ...);

#endif
