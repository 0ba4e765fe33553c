/* machines_install - `flyrpc machines add` and `flyrpc machines upgrade`. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_MACHINES_INSTALL_H
#define FLY_CLIENT_COMMAND_CLUSTER_MACHINES_INSTALL_H

#include "client/cli/dispatch.h"

command_main command_machines_add;
command_main command_machines_upgrade;

#endif
