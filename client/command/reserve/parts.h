/* parts - `--and`, which divides the options of a reservation into parts for different machines. */
#ifndef FLY_CLIENT_COMMAND_RESERVE_PARTS_H
#define FLY_CLIENT_COMMAND_RESERVE_PARTS_H

#include "client/workload/launch_options.h"

/* Each of these may call command_usage. `input` is the first part, and has the rest of the request.
 */

void parts_begin_next(struct launch_input *input);
/* As launch_take. An option that describes machines goes to the last part. */
void parts_take(int key, const char *value, struct launch_input *input);
/* Gives each part its defaults, and checks it. */
void parts_complete(struct launch_input *input);
/* Takes the machines that the arguments name, all of which are wanted. Precedes parts_complete. */
void parts_take_machines(struct launch_input *input, const char *const *words, size_t count,
                         bool books);

#endif
