/* cordon - what cordon, uncordon and drain share. */
#ifndef FLY_CLIENT_CORDON_H
#define FLY_CLIENT_CORDON_H

#include "client/cli/command.h"

/* Cordons the machines of a node, or one machine, or ends that; adds the names of those that were
 * not so before to `machines`, an array. The exit code; a failure was shown.
 * `slice` may be NULL, and gets the slice of a node if the reply names it. */
int cordon_ask(struct command *command, const char *name, bool cordon, json_t *machines,
               uint32_t *slice);

#endif
