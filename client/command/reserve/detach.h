/* detach - `flyrpc reserve --detach`, which leaves the waiting to an edge. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_DETACH_H
#define FLY_CLIENT_COMMAND_RESERVE_DETACH_H

#include "client/workload/launch_options.h"

/* Leaves the process with 64 if the options do not allow it. */
void detach_check(const struct launch_input *input, const struct command *command);
/* Returns the exit code. */
int detach_perform(struct command *command, const struct launch_input *input);

#endif
