/*
 * repository - how backups are laid out in a restic repository.
 *
 * Each volume, the files of each app, and the manifest are restic snapshots of one file. The tags
 * of a manifest summarize it and name its parts, so listing and pruning read no manifest. restic
 * keeps whatever it has read when its input ends, so a part counts only once a manifest names it.
 */
#ifndef FLY_CLIENT_BACKUP_REPOSITORY_H
#define FLY_CLIENT_BACKUP_REPOSITORY_H

#include "client/backup/job.h"

enum { BACKUP_FORMAT = 1 };

struct backup_snapshot {
    char *id; /* its first eight digits */
    char *series;
    int64_t time_ms;  /* as the clock read, which may have been wrong */
    int64_t sequence; /* rises with each backup of a series, whatever the clock read */
    bool is_manifest; /* the rest is for manifests */
    uint64_t apps;
    uint64_t unlisted_apps; /* of those; see backup_app_is_listed */
    uint64_t volumes;
    uint64_t queues;
    uint64_t machines_files; /* 0 or 1 */
    uint64_t problems;
    uint64_t bytes;
    char **parts;
    size_t n_parts;
};

/* Flylight's snapshots in the repository, the one that was made last first. */
struct backup_catalog {
    struct backup_snapshot **snapshots;
    size_t n_snapshots;
    bool damaged; /* restic could not read every snapshot */
};

/* Sets *id to the repository's id. Locks nothing, like all functions that only read. */
bool repository_open(struct backup_job *job, char **id);
/* Removes only the locks of processes that have died here, and those older than 30 minutes. */
bool repository_unlock(struct backup_job *job);
bool repository_list(struct backup_job *job, struct backup_catalog *out);
/* Saves one run of restic, and does not set `damaged`. */
bool repository_list_readable(struct backup_job *job, struct backup_catalog *out);
const struct backup_snapshot *repository_find(const struct backup_catalog *catalog, const char *id);
/* The backup whose id begins with `prefix`. */
const struct backup_snapshot *
repository_backup(struct backup_job *job, const struct backup_catalog *catalog, const char *prefix);
Fly__V1__BackupManifest *repository_read_manifest(struct backup_job *job, const char *id);

/* Writes or reads a part's contents. */
typedef bool repository_stream(struct backup_job *job, int fd, void *user);

/* NULL: no part was stored. *refused tells whether the repository is the cause. */
Fly__V1__SavedPart *repository_write_part(struct backup_job *job, const char *name,
                                          repository_stream *produce, void *user, bool *refused);
/* Returns the id of the new backup. */
char *repository_write_manifest(struct backup_job *job, const Fly__V1__BackupManifest *manifest,
                                int64_t sequence);
bool repository_read_part(struct backup_job *job, const Fly__V1__SavedPart *part,
                          repository_stream *consume, void *user);
/* Reads the whole part, and copies it to `fd` unless that is -1. `what` is for the progress. */
bool repository_copy_part(struct backup_job *job, const Fly__V1__SavedPart *part, int fd,
                          const char *what);

#endif
