/* machines_install - `flyrpc machines add`, `upgrade` and `remove`, and what they share. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_MACHINES_INSTALL_H
#define FLY_CLIENT_COMMAND_CLUSTER_MACHINES_INSTALL_H

#include "client/cli/command.h"
#include "client/cli/dispatch.h"

command_main command_machines_add;
command_main command_machines_upgrade;
command_main command_machines_remove;

/* Leaves with 64 unless the arguments from `first` on are destinations for ssh. */
void machines_check_destinations(const struct command *command, int first);
/* With --json, the error has `details` as its member `name`. Takes `details`. */
int machines_fail(struct command *command, const struct fly_error *error, const char *hint,
                  const char *name, json_t *details);

#endif
