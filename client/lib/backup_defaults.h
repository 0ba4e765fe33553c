/* backup_defaults - the schedule and the retention of a cluster's first backup setup. */
#ifndef FLY_CLIENT_BACKUP_DEFAULTS_H
#define FLY_CLIENT_BACKUP_DEFAULTS_H

enum {
    BACKUP_DEFAULT_INTERVAL_S = 86400,
    BACKUP_DEFAULT_LAST = 3,
    BACKUP_DEFAULT_DAILY = 7,
    BACKUP_DEFAULT_WEEKLY = 4,
    BACKUP_DEFAULT_MONTHLY = 6,
    BACKUP_KEEP_MAX = 10000,
};

#endif
