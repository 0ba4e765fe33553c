/*
 * launch_room - `launch --wait-for-room`, which repeats a launch when capacity may have appeared.
 *
 * The cluster has no queue. The client repeats only a launch that has certainly done nothing, so an
 * interrupt between two tries leaves nothing behind. Events say when to try again. A user without
 * the scope `watch` polls instead.
 */
#ifndef FLY_CLIENT_COMMAND_VM_LAUNCH_ROOM_H
#define FLY_CLIENT_COMMAND_VM_LAUNCH_ROOM_H

#include "client/workload/launch_options.h"

/* This is program_launch, repeated for as long as the input allows. `result` is of the last try. */
void launch_when_room(struct launch_input *input, struct command *command,
                      struct launching_spec *spec, struct launching_result *result);

#endif
