/* successor - what a command does after it has declared a slice lost that may have had the keys. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_SUCCESSOR_H
#define FLY_CLIENT_COMMAND_CLUSTER_SUCCESSOR_H

#include "client/cli/command.h"

enum successor_need { SUCCESSOR_NOT_NEEDED, SUCCESSOR_NEEDED, SUCCESSOR_UNKNOWN };

/* Whether the slice records text keys and used invites. Unknown if the node does not say so in
 * time. */
enum successor_need successor_need_find(struct command *command, const char *slice);
/* Tells the user what has ended with the slice, or may have. */
void successor_warn(struct command *command, enum successor_need need);
/* Gives the peers a moment to agree, so that the user's next call works. Otherwise it names the
 * node for which they wait. */
void successor_await(struct command *command);

#endif
