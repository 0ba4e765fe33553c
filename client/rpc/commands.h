/*
 * commands - the subcommands that client/rpc implements.
 */
#ifndef FLY_CLIENT_RPC_COMMANDS_H
#define FLY_CLIENT_RPC_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_rpc;

#endif
