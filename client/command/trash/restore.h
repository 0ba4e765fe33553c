/* restore - has a host take a volume or files out of its trash. */
#ifndef FLY_CLIENT_COMMAND_TRASH_RESTORE_H
#define FLY_CLIENT_COMMAND_TRASH_RESTORE_H

#include "client/apps/trash/calls.h"

/* Waits for the host. `name` is that of a new volume, or "". Returns the exit code, and has shown
 * any failure. */
int trash_restore_data(struct command *command, const Fly__V1__TrashEntry *entry, const char *name);

#endif
