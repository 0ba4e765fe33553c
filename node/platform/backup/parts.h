/*
 * parts - the state that the files about backups share.
 */
#ifndef FLY_NODE_BACKUP_PARTS_H
#define FLY_NODE_BACKUP_PARTS_H

#include "fly/v1/backup_nodes.pb-c.h"
#include "node/auth/holder_exchange.h"
#include "node/platform/backup/core/schedule.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/feature.h"
#include "node/server/pool.h"
#include "node/server/worker.h"

enum { BACKUP_JOB_ID_SIZE = 17 };

/* What another key holder said in its latest message. */
struct backup_holder {
    bool busy;
    int64_t settings_ms;
    int64_t report_ms;
};

struct backup_job {
    struct fly_list link;
    char id[BACKUP_JOB_ID_SIZE];
    Fly__V1__StartBackupRequest *request; /* with complete settings */
    int64_t started_wall_ms;
    int64_t deadline_ms; /* of the worker, of the wait for other nodes, or of the ended job */
    struct deploy_worker worker;
    struct deploy_output output;
    int outcome; /* the worker's file; -1: none */
    bool cancelled;
    bool ended;
    char error[DEPLOY_LINE_SIZE];
};

struct backups {
    struct front *f;
    Fly__V1__BackupSettings *settings; /* NULL: never set up */
    Fly__V1__BackupReport *report;     /* may be NULL, or void */
    int64_t taken_ms;                  /* when either last changed, by the boot clock */
    struct late_file *file;
    uint64_t version; /* of the file */
    struct holder_exchange exchange;
    struct backup_holder holders[HOLDERS_MAX];
    struct fly_list jobs; /* oldest first */
    bool busy;            /* a job here needs the repository for itself */
    int64_t awake_ms;     /* since when this node serves; 0: not yet */
    int64_t look_ms;
    int64_t due_ms;
};

/* record_file.c */
void backup_record_open(struct backups *b);
void backup_record_close(struct backups *b);
/* Stores copies of the versions that prevail, and tells the other holders. Both may be NULL. */
void backup_record_merge(struct backups *b, const Fly__V1__BackupSettings *settings,
                         const Fly__V1__BackupReport *report);
/* Whether this node's disk and all live holders have the record. */
bool backup_record_is_spread(const struct backups *b);

/* holders.c */
void backup_holders_init(struct backups *b);
void backup_holders_turn(struct backups *b, int64_t now_ms);
/* Exchanges versions with all holders at the next turn. */
void backup_holders_notify(struct backups *b);
struct backup_view backup_holders_view(const struct backups *b, int64_t now_ms);
/* The name of a node, possibly this one, whose job needs the repository; NULL: there is none. */
const char *backup_busy_node(const struct backups *b);
front_handler backup_serve_exchange;

/* jobs.c */
bool backup_is_exclusive(const Fly__V1__StartBackupRequest *q);
/* For a checked request with complete settings. NULL: too many jobs are running. */
struct backup_job *backup_job_start(struct backups *b, const Fly__V1__StartBackupRequest *q,
                                    struct owner_now now);
struct backup_job *backup_job_find(const struct backups *b, const char *id);
/* Returns whether a job has not ended. */
bool backup_jobs_turn(struct backups *b, struct owner_now now);
void backup_jobs_destroy(struct backups *b);

/* status.c. `subject` NULL: for an admin. The message borrows from `b` and the app records. */
Fly__V1__BackupStatus *backup_status(const struct backups *b, const char *subject,
                                     struct owner_now now, struct pool *pool);

extern const struct feature backup_feature;

static inline struct backups *backups_of(const struct front *f)
{
    return feature_state(f, &backup_feature);
}

#endif
