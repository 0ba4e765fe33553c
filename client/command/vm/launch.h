/* launch - what `flyrpc launch` shares with `flyrpc reserve`. */
#ifndef FLY_CLIENT_COMMAND_VM_LAUNCH_H
#define FLY_CLIENT_COMMAND_VM_LAUNCH_H

#include "client/workload/launch_options.h"

/* Acts on a launch that has its VMs, and returns the exit code. */
typedef int launch_granted(struct command *command, const struct launch_input *input,
                           const struct launching_result *result);

/* Launches what a checked input asks for, and shows any failure. Returns the exit code. */
int launch_perform(struct command *command, struct launch_input *input, launch_granted *granted);
/* Prints the VMs as `flyrpc launch` does. */
launch_granted launch_put;

#endif
