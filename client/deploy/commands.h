/*
 * commands - the subcommands that client/deploy implements.
 */
#ifndef FLY_CLIENT_DEPLOY_COMMANDS_H
#define FLY_CLIENT_DEPLOY_COMMANDS_H

#include "client/cli/dispatch.h"

command_main command_deploy;
command_main command_apps;
command_main command_ps;
command_main command_releases;
command_main command_rollback;
command_main command_scale;
command_main command_secrets;
command_main command_run;

#endif
