/* upgrade_undo - what `flyrpc rollback` must know about updates and upgrades of PostgreSQL. */
#ifndef FLY_CLIENT_COMMAND_DATABASE_UPGRADE_UNDO_H
#define FLY_CLIENT_COMMAND_DATABASE_UPGRADE_UNDO_H

#include "client/deploy/deploy_target.h"

/* Whether the stored release is the temporary one that copies the data. */
bool upgrade_undo_is_temporary(struct deploy_target *t, const struct deploy_release *release);
/* After a rollback of any app. A database's earlier volume may have an earlier password, and its
 * earlier image other collations. Repairs both, or names the commands that do. The exit code. */
int upgrade_undo_finish(const struct deploy_target *t);
/* Whether the temporary release can serve again, because its upgrade has not finished. */
bool upgrade_undo_can_resume(struct deploy_target *t, const struct deploy_release *release);

#endif
