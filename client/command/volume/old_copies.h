/*
 * old_copies - flyrpc volume remove --old.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_OLD_COPIES_H
#define FLY_CLIENT_COMMAND_VOLUME_OLD_COPIES_H

#include "client/apps/trash/deletion.h"

/* The command's first word is the volume. `owner` and `machine` may be empty. Returns the exit
 * code. */
int old_copies_remove(struct command *command, const struct deletion *deletion, const char *owner,
                      const char *machine);

#endif
