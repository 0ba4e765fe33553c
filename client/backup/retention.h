/*
 * retention - which backups pruning keeps. Pure.
 */
#ifndef FLY_CLIENT_BACKUP_RETENTION_H
#define FLY_CLIENT_BACKUP_RETENTION_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/backups.pb-c.h"

struct backup_age {
    int64_t time_ms;
    bool complete;
    bool keep; /* the result */
};

/* `list` has the newest backup first. Beyond what the policy names, the newest complete backup
 * stays. Days, weeks and months without a backup do not count. */
void backup_retain(const Fly__V1__BackupRetention *policy, struct backup_age *list, size_t count);

#endif
