/*
 * options - flyinit's command line. A VM with an image has --user. The other options follow it
 * only in a VM with Docker's settings, in this order.
 *
 *   --user=USER      user.h
 *   --container      the options below follow, up to --
 *   --group=GROUP    a supplementary group; may be repeated
 *   --surplus=HEX    capabilities to drop with the change of user
 *   --files=SOFT:HARD  the limit of open files
 *   --pid1           process 1 becomes the program instead of supervising it
 *   --null-input     process 1 replaces its standard input with the VM's own /dev/null
 *   --               ends the options; required
 */
#ifndef FLY_NODE_RUNTIME_GUEST_OPTIONS_H
#define FLY_NODE_RUNTIME_GUEST_OPTIONS_H

#include <stdbool.h>

#include "node/platform/runtime/guest/user.h"

struct options {
    char **command;
    const struct user *user; /* NULL: the user stays */
    bool pid1;
    bool null_input;
    struct user found;
};

/* Also loads the environment variables. After a failure it tells the keeper, and exits. */
void options_take(char **arguments, struct options *out);

#endif
