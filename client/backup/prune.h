/*
 * prune - removes old backups of the cluster's own series, and the parts that no backup names.
 */
#ifndef FLY_CLIENT_BACKUP_PRUNE_H
#define FLY_CLIENT_BACKUP_PRUNE_H

#include "client/backup/repository.h"

/* Also keeps the backups that the unfinished restores of `apps` need. */
bool prune_backups(struct backup_job *job, const struct backup_catalog *before,
                   const Fly__V1__BackupManifest *added, const Fly__V1__ListAppsReply *apps);
/* How many of the cluster's backups the request's retention does not keep. */
size_t prune_count(struct backup_job *job, const struct backup_catalog *catalog);
/* After a backup that failed: tries to remove what it added to `before`. */
void prune_unfinished(struct backup_job *job, const struct backup_catalog *before);

#endif
