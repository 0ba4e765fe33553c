/*
 * backup_run - starts a backup job on the cluster, and shows its progress until it ends.
 */
#ifndef FLY_CLIENT_COMMAND_BACKUP_RUN_H
#define FLY_CLIENT_COMMAND_BACKUP_RUN_H

#include "client/cli/command.h"
#include "fly/v1/backups.pb-c.h"

/* Returns the exit code. *result is the job's JSON object, with `error` after a failure, for the
 * caller to show and free. It is NULL if the job's end is unknown, which has been shown. */
int backup_run(struct command *command, const Fly__V1__StartBackupRequest *request,
               json_t **result);

#endif
