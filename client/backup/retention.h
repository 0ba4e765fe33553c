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
    /* The results: */
    bool misdated; /* the clock was wrong when it was made */
    bool keep;
};

/* `list` begins with the backup that was made last. Beyond what the policy names, the newest
 * complete backup stays. Days, weeks and months without a backup do not count.
 *
 * A backup is misdated if its date is far after `now_ms`, or far before that of an earlier backup.
 * The policy applies to misdated backups separately, so they displace no others. They all expire
 * once later backups fill the policy. */
void backup_retain(const Fly__V1__BackupRetention *policy, struct backup_age *list, size_t count,
                   int64_t now_ms);

#endif
