/* times - --at and --until of `flyrpc reserve`. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_TIMES_H
#define FLY_CLIENT_COMMAND_RESERVE_TIMES_H

#include "client/workload/launch_options.h"

/* Resolves the texts, either of which may be NULL, once the input is otherwise complete. Calls
 * command_usage if they are invalid, or contradict another option. */
void times_complete(struct launch_input *input, const char *at, const char *until);

#endif
