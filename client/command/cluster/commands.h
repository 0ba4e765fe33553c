/*
 * commands - the subcommands that client/command/cluster implements.
 */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_COMMANDS_H
#define FLY_CLIENT_COMMAND_CLUSTER_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_regions;
command_main command_region_change;
command_main command_quota;
command_main command_machines;
command_main command_members;
command_main command_members_forget;
command_main command_dash;
command_main command_replicas;
command_main command_slice;
command_main command_doctor;
command_main command_cordon;
command_main command_uncordon;
command_main command_drain;
command_main command_version;

#endif
