/*
 * commands - the subcommands that client/command/vm implements.
 */
#ifndef FLY_CLIENT_COMMAND_VM_COMMANDS_H
#define FLY_CLIENT_COMMAND_VM_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_launch;
command_main command_place_vm;
command_main command_why;
command_main command_list;
command_main command_status;
command_main command_destroy;
command_main command_cancel;
command_main command_logs;
command_main command_exec;
command_main command_stats;
command_main command_images;
command_main command_volume;
command_main command_stop;
command_main command_start;
command_main command_restart;
command_main command_open;
command_main command_history;
command_main command_trace;

#endif
