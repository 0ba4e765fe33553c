/*
 * commands - the subcommands that client/command/auth implements.
 */
#ifndef FLY_CLIENT_COMMAND_AUTH_COMMANDS_H
#define FLY_CLIENT_COMMAND_AUTH_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_join_token;
command_main command_token;
command_main command_invite;
command_main command_login;
command_main command_context;

#endif
