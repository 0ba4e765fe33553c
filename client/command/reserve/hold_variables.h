/*
 * hold_variables - tells a held command what it has.
 *
 * With several VMs, each variable has a word for each VM, and "-" stands for an empty value.
 */
#ifndef FLY_CLIENT_COMMAND_RESERVE_HOLD_VARIABLES_H
#define FLY_CLIENT_COMMAND_RESERVE_HOLD_VARIABLES_H

#include "client/command/reserve/leases.h"

/* Removes the devices and labels of an outer reservation from the environment. Call it before
 * hold_guard_create. */
void hold_variables_clear(void);
/* Passes the variables to the guard. */
void hold_variables_set(const struct leases *leases);
/* Calls hold_variables_clear, and passes the variables of a single VM to `put`. */
void hold_variables_of_vm(const Fly__V1__Vm *vm, void (*put)(const char *name, const char *value));
/* Whether NAME or NAME=value is one of these variables. */
bool hold_variables_include(const char *name);

#endif
