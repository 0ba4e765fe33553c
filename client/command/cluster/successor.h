/* successor - what a command does after it has declared a slice lost that may have had the keys. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_SUCCESSOR_H
#define FLY_CLIENT_COMMAND_CLUSTER_SUCCESSOR_H

#include "client/cli/command.h"

/* Whether the slice records text keys and used invites. False also if the edge does not say. */
bool successor_is_needed(struct command *command, const char *slice);
/* Gives the peers a moment to agree, so that the user's next call works. Otherwise it names the
 * node for which they wait. */
void successor_await(struct command *command);

#endif
