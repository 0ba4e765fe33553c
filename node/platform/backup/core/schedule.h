/*
 * schedule - when the next backup is due, which node makes it, and how recent a volume's copy is.
 * Pure. Times are the cluster's wall clock, and every pointer to a message may be NULL.
 */
#ifndef FLY_NODE_BACKUP_CORE_SCHEDULE_H
#define FLY_NODE_BACKUP_CORE_SCHEDULE_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/backup_nodes.pb-c.h"

enum {
    BACKUP_RETRY_MS = 300000,  /* doubles with each failure, up to the interval */
    BACKUP_REPLAN_MS = 600000, /* the longest wait after a record that is dated in the future */
};

/* What a node that holds the keys knows of the others. */
struct backup_view {
    const Fly__V1__BackupSettings *settings;
    const Fly__V1__BackupReport *report;
    int64_t held_ms; /* for how long this node has had both, by its boot clock */
    const char *node;
    size_t rank;    /* live key holders with a lower id */
    size_t holders; /* live key holders, including this node */
    bool informed;  /* this node has compared its record with theirs */
    bool busy;      /* one of them runs a job */
};

/* A version only orders the changes of one thing, and is never read as a time. It starts from the
 * clock so that the later of two changes in a partition usually prevails. */
int64_t backup_next_version(int64_t version, int64_t now_ms);
int64_t backup_settings_version(const Fly__V1__BackupSettings *settings);
int64_t backup_report_version(const Fly__V1__BackupReport *report);
/* The report, unless it is about another repository than the settings. */
const Fly__V1__BackupReport *backup_valid_report(const Fly__V1__BackupSettings *settings,
                                                 const Fly__V1__BackupReport *report);
/* 0: backups are off. */
int64_t backup_next_ms(const struct backup_view *v, int64_t now_ms);
/* Whether this node starts a scheduled backup now. After a failure it is the next node's turn. */
bool backup_is_due(const struct backup_view *v, int64_t now_ms);
/* Completes a run that has its times and its error, from the report before it. */
void backup_count_run(Fly__V1__BackupRun *run, const Fly__V1__BackupReport *before);
/* As in VolumeBackup.state. */
const char *backup_volume_state(const Fly__V1__BackupSettings *settings,
                                const Fly__V1__VolumeBackup *volume, int64_t now_ms);

#endif
