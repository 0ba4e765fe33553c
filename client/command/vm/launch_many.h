/*
 * launch_many - what `flyrpc launch --count` says of the VMs that it got.
 */
#ifndef FLY_CLIENT_LAUNCH_MANY_H
#define FLY_CLIENT_LAUNCH_MANY_H

#include "client/lib/launching.h"
#include "client/workload/launch_options.h"

/* With --wait, when all their programs have started, or one has failed. The exit code. */
int launch_many_put(struct command *command, const struct launch_input *input,
                    const struct launching_result *result);

#endif
