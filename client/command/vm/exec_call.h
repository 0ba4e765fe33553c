/* exec_call - what `exec`, `cp` and `proxy` share: the choice of a replica, and Edge.Exec. */
#ifndef FLY_CLIENT_COMMAND_VM_EXEC_CALL_H
#define FLY_CLIENT_COMMAND_VM_EXEC_CALL_H

#include "client/cli/command.h"
#include "proto/auth/token_claims.h"
#include "proto/model/placement.h"

struct exec_target {
    const char *process; /* the caller sets it; NULL: the main process */
    char vm[VMID_TEXT_SIZE];
    char app[FLY_NAME_SIZE]; /* "": the argument names a VM */
    char owner[TOKEN_SUBJECT_SIZE];
    size_t replicas; /* of the process */
    uint16_t port;   /* its only TCP port; 0: it has none or several, or it is no app's */
};

/* Chooses the VM that the first argument means. Returns an exit code, and has shown any failure. */
int exec_target_choose(struct command *command, struct exec_target *target);

/* Runs `attempt` until it has begun a session, or until no edge can. No session is begun twice.
 * `attempt` gets an open stream whose first message was sent, closes it, fills `failure` with the
 * stream's end, and returns whether a reply has come. */
struct exec_call {
    struct command *command;
    const Fly__V1__ExecRequest *first;
    bool (*attempt)(void *user, struct rpc_stream *stream, struct failure *failure);
    void *user;
};
void exec_call_run(const struct exec_call *call, struct failure *failure);

#endif
