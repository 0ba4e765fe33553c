/*
 * commands - the subcommands that client/watch implements.
 */
#ifndef FLY_CLIENT_WATCH_COMMANDS_H
#define FLY_CLIENT_WATCH_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_watch;

#endif
