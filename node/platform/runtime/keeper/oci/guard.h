/*
 * guard - starts the process that ends a VM with its keeper when the program is process 1
 * (node/platform/runtime/guest/guard.h). Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_GUARD_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_GUARD_H

#include <stdbool.h>
#include <sys/types.h>

#include "node/platform/runtime/keeper/base/child.h"

struct guard {
    struct fly_list *children;
    struct child process;
    int told;    /* from guard_prepare until guard_start */
    int program; /* a pidfd, from guard_start until guard_stop */
};

void guard_init(struct guard *guard, struct fly_list *children);
/* Keeps a copy of the write end of flyinit's pipe. False: errno. */
bool guard_prepare(struct guard *guard, int told);
/* Does nothing unless it was prepared. False: errno. */
bool guard_start(struct guard *guard, pid_t program);
/* Returns whether it had been started. */
bool guard_stop(struct guard *guard);

#endif
