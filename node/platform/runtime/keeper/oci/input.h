/*
 * input - the standard input of a VM's program: empty, open for ever (stdin_open), or a terminal
 * (tty). The runtime makes a terminal inside the VM, and sends its master to a socket. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_INPUT_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_INPUT_H

#include <stdbool.h>

#include "node/platform/runtime/keeper/base/vm_container.h"
#include "node/platform/runtime/keeper/log/output.h"

struct input {
    int held;        /* the write end of a pipe that must stay open */
    int listener;    /* for the terminal's master */
    char option[80]; /* names the listener to the runtime */
};

void input_init(struct input *input);
/* Returns the runtime's standard input, which is the caller's; -1: errno. `errors`: the write end
 * of the log's second pipe. */
int input_open(struct input *input, const struct vm_container *c, int errors);
/* After the runtime's `create`: connects the terminal, if any, to the log. False: errno. */
bool input_attach(struct input *input, struct output *output);
void input_close(struct input *input);

#endif
