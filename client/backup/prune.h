/*
 * prune - removes old backups of the cluster's own series, and the parts that no backup names.
 */
#ifndef FLY_CLIENT_BACKUP_PRUNE_H
#define FLY_CLIENT_BACKUP_PRUNE_H

#include "client/backup/repository.h"

bool prune_backups(struct backup_job *job);
/* After a backup that failed: tries to remove what it added to `before`. */
void prune_unfinished(struct backup_job *job, const struct backup_catalog *before);

#endif
