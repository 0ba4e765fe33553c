/* status_ended - `flyrpc status` for an allocation that has ended, with the cause of its end. */
#ifndef FLY_CLIENT_COMMAND_VM_STATUS_ENDED_H
#define FLY_CLIENT_COMMAND_VM_STATUS_ENDED_H

#include "client/cli/command.h"

/* Shows the VM with this id, and returns true. `known` is what its slice has answered, or NULL if
 * the slice has forgotten it. False: the history has nothing to add, and nothing was shown. */
bool status_show_ended(struct command *command, const char *id, const Fly__V1__Vm *known);

#endif
