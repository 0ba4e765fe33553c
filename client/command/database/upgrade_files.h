/* upgrade_files - the Compose files of the two releases of a major upgrade. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_UPGRADE_FILES_H
#define FLY_CLIENT_COMMAND_DATABASE_UPGRADE_FILES_H

#include "client/command/database/upgrade_volumes.h"

#define UPGRADE_SCRIPT "/flylight-upgrade.sh" /* in both services */

enum { UPGRADE_SCRIPT_FAILED = 3 }; /* the exit code of its `follow` after a failed copy */

/* `text` becomes the database's file after the upgrade, and `edits` the further files that make it
 * the release that copies. The exit code; a refusal was shown. */
int upgrade_files_make(const struct database *d, const struct upgrade_plan *plan, const char **text,
                       json_t **edits);
/* The edits that remove those further files. */
json_t *upgrade_files_remove(void);

#endif
