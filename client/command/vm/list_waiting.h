/* list_waiting - `flyrpc list --waiting`: the launches that wait for room, in their order. */
#ifndef FLY_CLIENT_COMMAND_VM_LIST_WAITING_H
#define FLY_CLIENT_COMMAND_VM_LIST_WAITING_H

#include "client/cli/command.h"

/* An empty text matches every waiter. */
struct waiting_filter {
    const char *region;
    const char *name_prefix;
    const char *subject;
    const char *label;
    const char *machine; /* that it could use */
};

/* Returns the exit code. */
int list_waiting(struct command *command, const struct waiting_filter *filter);

#endif
