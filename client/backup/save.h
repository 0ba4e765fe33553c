/*
 * save - makes one backup of the cluster, verifies the repository and prunes it.
 *
 * What cannot be read now is taken over from the previous backup and noted as a problem. The newest
 * backup thus names the last good copy of everything, and pruning always keeps the newest backup.
 */
#ifndef FLY_CLIENT_BACKUP_SAVE_H
#define FLY_CLIENT_BACKUP_SAVE_H

#include "client/backup/repository.h"

struct saving {
    struct backup_job *job;
    struct backup_catalog catalog; /* before this backup */
    Fly__V1__BackupManifest *manifest;
    int64_t sequence;                        /* of this backup */
    const Fly__V1__BackupManifest *previous; /* may be empty */
    const Fly__V1__ListAppsReply *apps;
    const Fly__V1__ListMachinesReply *hosts;
    size_t unchanged; /* volumes whose previous copy was reused */
    uint64_t copied_bytes;
};

static inline void saving_problem(struct saving *s, char *text)
{
    command_say(s->job->command, "%s", text);
    BACKUP_APPEND(s->job, s->manifest, problems, text);
}

/* save_skipped.c: notes what backups never copy. That does not make the backup partial. */
void save_skip(struct saving *s, char *owner, char *app, char *text);
void save_skip_host_paths(struct saving *s, const Fly__V1__App *app, const Fly__V1__Workload *w);
void save_skip_vms(struct saving *s);

/* save_holdings.c. Follows save_machines_file. */
void save_holdings(struct saving *s);

/* save_images.c. NULL: the manifest does not have the volume. */
Fly__V1__SavedVolume *save_find_volume(const Fly__V1__BackupManifest *m, const char *owner,
                                       const char *name);
/* Adds the volume with its last good copy, if there is one. `error` "": that is no problem. */
void save_keep_previous(struct saving *s, char *owner, char *name, const char *error);

/* machines_file.c */
bool save_teams(struct saving *s);
void save_machines_file(struct saving *s);

/* These return false if the backup cannot go on. */
bool save_apps(struct saving *s);
bool save_volumes(struct saving *s);
/* Copies these volumes: those of one app and one host from one moment, if the host can. */
bool save_images(struct saving *s, Fly__V1__HostVolume **volumes, size_t count);
bool save_queues(struct saving *s);

bool backup_save(struct backup_job *job);

#endif
