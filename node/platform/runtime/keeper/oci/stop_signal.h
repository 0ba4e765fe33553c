/*
 * stop_signal - sends the signal that stops a VM's program. Shell.
 *
 * Process 1 gets no signal for which it has no handler, and an entrypoint script passes none on to
 * the server that replaces it. A program that is stopped during its start would therefore run until
 * SIGKILL, so it gets the signal again once it has a new handler.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_STOP_SIGNAL_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_STOP_SIGNAL_H

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/vm.h"

/* Zero at first. */
struct stop_signal {
    struct loop *loop;
    const struct child *first;
    int64_t began_ms;
    int number;
    ino_t receiver; /* the executable that had a handler when the signal was sent; 0: none */
    struct loop_timer again;
};

/* At each start. `first` becomes the VM's process 1. */
void stop_signal_reset(struct stop_signal *s, struct loop *loop, const struct child *first);
/* Process 1 runs. If it is the program itself, its own stop signal takes the place of SIGTERM. */
void stop_signal_send(struct stop_signal *s, const struct vm *vm, int number);

#endif
