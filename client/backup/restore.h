/*
 * restore - puts one volume, one app or everything in a backup into the cluster.
 *
 * It first reads all the data that it needs, so a damaged repository changes nothing. Each volume
 * and each app then appears atomically, and an app only after its volumes.
 */
#ifndef FLY_CLIENT_BACKUP_RESTORE_H
#define FLY_CLIENT_BACKUP_RESTORE_H

#include "client/backup/repository.h"

struct restoring {
    struct backup_job *job;
    const struct backup_snapshot *backup;
    const Fly__V1__BackupManifest *manifest;
    Fly__V1__BackupManifest plan; /* the apps, volumes and queues that are to be restored */
    bool *volume_tried;           /* for each volume of the plan */
    /* The cluster, before the restore: */
    const Fly__V1__ListAppsReply *apps;
    const Fly__V1__ListMachinesReply *hosts;
    const Fly__V1__WorkReply *queues;
    const Fly__V1__VolumesReply *volumes;
    Fly__V1__VolumesReply placed; /* the volumes that this restore has written */
    json_t *restored;             /* arrays of texts */
    json_t *problems;
};

/* restore_notes.c */
void restore_done(struct restoring *r, const char *kind, const char *name, const char *owner);
/* Notes the job's error as the reason why this was not restored. Always false. */
bool restore_problem(struct restoring *r, const char *kind, const char *name, const char *owner);
/* In the cluster; NULL: there is none. */
const Fly__V1__App *restore_find_app(const struct restoring *r, const char *owner,
                                     const char *name);
const Fly__V1__HostVolume *restore_find_volume(const struct restoring *r, const char *owner,
                                               const char *name);
const Fly__V1__WorkQueue *restore_find_queue(const struct restoring *r, const char *name);
/* NULL: the slice has no host, or has been given up. */
const Fly__V1__Machine *restore_find_host(const struct restoring *r, uint32_t slice);

/* restore_plan.c: chooses the backup and fills in `plan`. Changes nothing. */
bool restore_plan(struct restoring *r);

/* restore_volumes.c. Restores a volume of the plan, and notes the outcome. A volume that exists is
 * replaced where it is, while its apps are stopped. `slice` 0: any host. `stays_stopped` (may be
 * NULL) is an app that the caller starts. */
bool restore_volume(struct restoring *r, size_t index, uint32_t slice,
                    const Fly__V1__App *stays_stopped);

/* Sends each process whose host was given up to the host that now has all of its volumes. This is
 * for the apps that the request concerns and that the plan does not replace. Notes the outcome. */
void restore_rehome(struct restoring *r);

/* restore_apps.c. With its volumes. Notes the outcome. */
void restore_app(struct restoring *r, const Fly__V1__SavedApp *saved);

/* restore_releases.c: stores the workloads on a host, and uploads the files that no host has. */
bool restore_releases(struct restoring *r, const Fly__V1__SavedApp *saved,
                      Fly__V1__Workload *const *workloads, size_t count, uint32_t slice);

/* restore_queues.c. Notes the outcome. */
void restore_queue(struct restoring *r, const Fly__V1__SavedQueue *saved);

bool backup_restore(struct backup_job *job);

#endif
