/*
 * commands - the subcommands of `flyrpc volume` for standbys and moves.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_COMMANDS_H
#define FLY_CLIENT_COMMAND_VOLUME_COMMANDS_H

#include "client/cli/command.h"

int standby_command(int argc, char **argv);
int standby_move_command(int argc, char **argv);
int standby_promote_command(int argc, char **argv);

#endif
