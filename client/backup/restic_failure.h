/*
 * restic_failure - explains why restic has failed. Only its exit code tells whether it has. Pure.
 */
#ifndef FLY_CLIENT_BACKUP_RESTIC_FAILURE_H
#define FLY_CLIENT_BACKUP_RESTIC_FAILURE_H

#include "proto/model/app/backup_repository.h"

/* `exit_code` is not 0. Overwrites `errors`, which is restic's stderr. The statuses are those of
 * restic_finish, and the text has none of the repository's secrets. */
enum fly_status restic_explain(const Fly__V1__BackupRepository *repository, int exit_code,
                               char *errors, struct fly_error *error);

enum restic_retry {
    RESTIC_NO_RETRY,
    RESTIC_RETRIES_OPENING, /* the first request to the repository; since restic 0.18 */
    RESTIC_RETRIES_LATER,
};

/* Whether the last line of a running restic announces a retry. If so, sets `reason` as above.
 * Overwrites `errors`. */
enum restic_retry restic_explain_retry(const Fly__V1__BackupRepository *repository, char *errors,
                                       struct fly_error *reason);

#endif
