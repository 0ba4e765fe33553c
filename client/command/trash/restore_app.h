/* restore_app - deploys a destroyed app again, from the release that the trash has kept. */
#ifndef FLY_CLIENT_COMMAND_TRASH_RESTORE_APP_H
#define FLY_CLIENT_COMMAND_TRASH_RESTORE_APP_H

#include "client/apps/trash/calls.h"

/* Prints the result as a deploy does. Returns the exit code, and has shown any failure. */
int trash_restore_app(struct command *command, const Fly__V1__TrashEntry *entry);

#endif
