/* held_env - the variables of a held command (hold_variables.h), in this process's environment. */
#ifndef FLY_CLIENT_COMMAND_LAB_HELD_ENV_H
#define FLY_CLIENT_COMMAND_LAB_HELD_ENV_H

#include <stddef.h>

/* For hold_variables_of_vm. */
void held_env_set(const char *name, const char *value);
/* Counts the held VMs that have this id or machine; NULL: all. If there is exactly one, the
 * variables then describe it alone. */
size_t held_env_choose(const char *name);

#endif
