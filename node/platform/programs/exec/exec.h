/*
 * exec - programs that users start in VMs that run, each for as long as its call lives.
 *
 * A call brings the program's input and takes its output. The other side is the VM's keeper on this
 * machine (exec_here.c, and exec_port.c for a forwarded port), or the node that has it
 * (exec_away.c). Nothing is read that the next one cannot take yet, so whoever is slow holds up the
 * program, and nobody else. Shell; the loop's thread.
 */
#ifndef FLY_NODE_PROGRAMS_EXEC_EXEC_H
#define FLY_NODE_PROGRAMS_EXEC_EXEC_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "gossip/gossip.h"
#include "node/cluster/peers/links.h"
#include "proto/rpc/server.h"

enum {
    EXECS_MAX = 64,
    EXEC_PORTS_MAX = 256, /* forwarded connections, besides those */
    EXEC_WORDS_MAX = 256, /* of a command */
    EXEC_COMMAND_MAX = 32768,
};

struct execs;

struct execs_config {
    uv_loop_t *loop;
    struct links *links; /* NULL: no other nodes (dev) */
    /* Any thread: has execs_turn called soon, on the loop's. */
    void (*ring)(void *user);
    /* Has a connection to the VM's keeper opened: execs_opened. False: too many are. */
    bool (*open)(void *user, uint64_t vm, uint64_t ticket);
    void *user;
};

struct execs *execs_create(const struct execs_config *config);
/* Ends them all. Their handles close in the loop's next turns. */
void execs_stop(struct execs *e);
/* After those turns. NULL is fine. */
void execs_destroy(struct execs *e);
void execs_turn(struct execs *e);

/* The caller's first message, the callee's to move; and the call is its own again. */
typedef void execs_first(void *user, struct rpc_call *call, struct rpc_reply *first);
/* `first` runs once, later; never for a caller that gives up before. */
void execs_wait(struct execs *e, struct rpc_call *call, execs_first *first, void *user);

/* Both take the call over, or refuse it. `first` is moved: an ExecRequest, or a SliceExecRequest
 * with one. */
void execs_begin_here(struct execs *e, struct rpc_call *call, uint64_t vm, struct rpc_reply *first);
/* The user's token was shown to that node. */
void execs_begin_away(struct execs *e, struct rpc_call *call, uint64_t vm, struct rpc_reply *first,
                      const struct gossip_member *owner,
                      const uint8_t token_hash[static TOKEN_HASH_SIZE]);
/* Takes the connection; -1: there is none, `error` says why. */
void execs_opened(struct execs *e, uint64_t ticket, int fd, const struct fly_error *error);

#endif
