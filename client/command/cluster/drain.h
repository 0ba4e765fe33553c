/* drain - the work of `flyrpc drain`, as a step of `flyrpc machines remove`. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_DRAIN_H
#define FLY_CLIENT_COMMAND_CLUSTER_DRAIN_H

#include "client/cli/command.h"

/* Moves what can move, and reports on stderr. The exit code is no error if something stays. */
int drain_node(struct command *command, const char *name);

#endif
