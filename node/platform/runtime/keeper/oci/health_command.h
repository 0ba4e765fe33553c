/* health_command - runs the command of a health check in the container. Shell. */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_HEALTH_COMMAND_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_HEALTH_COMMAND_H

#include "node/platform/runtime/keeper/oci/run.h"

struct health_command {
    const struct run *run;
    /* `code`: the exit code, as a shell reports it; -1: the runtime could not run the command. */
    void (*done)(struct health_command *command, int code);

    bool active; /* the watches are valid, and `done` will be called */
    int code;
    struct child runtime;
    struct loop_watch session; /* node/platform/runtime/guest/session.h */
    struct loop_watch pipe;
    char output[100]; /* the first bytes, as one printable line */
};

/* False: the command cannot be started now, and `done` is not called. */
bool health_command_start(struct health_command *command);
/* Ends the command and its child processes, if it runs. `done` is not called. */
void health_command_cancel(struct health_command *command);

#endif
