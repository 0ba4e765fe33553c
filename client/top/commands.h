/*
 * commands - the subcommands that client/top implements.
 */
#ifndef FLY_CLIENT_TOP_COMMANDS_H
#define FLY_CLIENT_TOP_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_top;

#endif
