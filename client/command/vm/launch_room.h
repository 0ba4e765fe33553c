/*
 * launch_room - a launch that respects the line, and `--wait-for-room`, which takes a place in it.
 *
 * The client repeats only a launch that has certainly done nothing, so an interrupt between two
 * tries leaves nothing behind. The line says when to try again. Without the line, events do, and a
 * user without the scope `watch` polls.
 */
#ifndef FLY_CLIENT_COMMAND_VM_LAUNCH_ROOM_H
#define FLY_CLIENT_COMMAND_VM_LAUNCH_ROOM_H

#include "client/workload/launch_options.h"

/* This is program_launch, repeated for as long as the input allows. `result` is of the last try. */
void launch_when_room(struct launch_input *input, struct command *command,
                      struct launching_spec *spec, struct launching_result *result);
/* Words the hint of a refusal that the line could cure. The edge's own is for programs. */
void launch_advise_line(const struct launch_input *input, struct failure *failure);

#endif
