/*
 * name_mark - when `flyrpc reserve` on this computer last asked for a name without getting it.
 *
 * A refused or interrupted request leaves nothing in the cluster, so the script's clean-up would
 * look like the cancellation of the bookings with that name. A mark is the time of the empty file
 * $XDG_CONFIG_HOME/flylight/requested/USER.NAME.
 */
#ifndef FLY_CLIENT_CLI_NAME_MARK_H
#define FLY_CLIENT_CLI_NAME_MARK_H

#include "client/cli/command.h"

/* Also deletes the marks that are older than any script. */
void name_mark_set(const struct command *command, const char *name);
void name_mark_clear(const struct command *command, const char *name);
/* False: no mark can be written here, so the absence of one proves nothing. */
bool name_marks_are_kept(void);
/* `wall_ms` is on the cluster's clock. */
bool name_mark_is_since(const struct command *command, const char *name, int64_t wall_ms);

#endif
