/* variable_list - `flyrpc secrets list` and `flyrpc env list`. */
#ifndef FLY_CLIENT_COMMAND_APPS_VARIABLE_LIST_H
#define FLY_CLIENT_COMMAND_APPS_VARIABLE_LIST_H

#include "client/cli/dispatch.h"
#include "client/deploy/deploy_target.h"
#include "client/deploy/kept/service_secrets.h"

command_main secrets_list_main;
command_main env_list_main;

/* After deploy_target_load: reads which services the variables belong to. `processes` has room for
 * DEPLOY_PROCESSES_MAX. */
void variable_list_read_owners(const struct deploy_target *t, struct secrets_process *processes,
                               struct service_secrets *owners);

#endif
