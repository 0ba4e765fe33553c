/* node_command - begins a command that a node has ordered, and that has no command line. */
#ifndef FLY_CLIENT_CLI_NODE_COMMAND_H
#define FLY_CLIENT_CLI_NODE_COMMAND_H

#include "client/cli/command.h"

/* As command_begin, with --json and the edge of the environment. `app` becomes the only word,
 * unless it is NULL. */
void command_begin_for_node(struct command *command, const char *name, const char *app);

#endif
