#include "node/platform/backup/backups.h"

#include <stdlib.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/backup/parts.h"
#include "proto/base/check.h"

enum {
    LOOK_MS = 1000,
    IDLE_LOOK_MS = 10000,
    SETTLE_MS = 15000, /* a node that has just started first finds the other nodes and hosts */
};

static void backups_create(struct front *f)
{
    struct backups *b = backups_of(f);

    b->f = f;
    fly_list_init(&b->jobs);
    backup_holders_init(b);
    backup_record_open(b);
}

static void backups_destroy(struct front *f)
{
    backup_jobs_destroy(backups_of(f));
    backup_record_close(backups_of(f));
}

static bool takes_part(const struct front *f)
{
    return f->issues && f->open && !f->stopping;
}

static void keep_schedule(struct backups *b, struct owner_now now)
{
    const struct backup_view view = backup_holders_view(b, now.boot_ms);
    Fly__V1__StartBackupRequest request = FLY__V1__START_BACKUP_REQUEST__INIT;

    if (now.boot_ms >= b->awake_ms + SETTLE_MS && apps_synced(b->f) &&
        backup_is_due(&view, front_wall_ms(b->f, now))) {
        request.settings = b->settings;
        (void)backup_job_start(b, &request, now);
    }
}

static void backups_tick(struct front *f, struct owner_now now)
{
    struct backups *b = backups_of(f);

    if (!takes_part(f) || (now.boot_ms < b->due_ms && now.boot_ms < b->look_ms)) {
        return;
    }
    b->awake_ms = b->awake_ms != 0 ? b->awake_ms : now.boot_ms;
    b->look_ms = now.boot_ms + LOOK_MS; /* if something else wakes the loop */
    b->due_ms = now.boot_ms + (b->settings != NULL ? LOOK_MS : IDLE_LOOK_MS);
    backup_holders_turn(b, now.boot_ms);
    keep_schedule(b, now);
    if (backup_jobs_turn(b, now) && b->due_ms > now.boot_ms + DEPLOY_WORKER_POLL_MS) {
        b->due_ms = now.boot_ms + DEPLOY_WORKER_POLL_MS;
    }
}

static int64_t backups_deadline(const struct front *f)
{
    return takes_part(f) ? backups_of(f)->due_ms : INT64_MAX;
}

extern const struct front_method backup_methods[], backup_worker_methods[];

const struct feature backup_feature = {
    .methods = FEATURE_METHODS(backup_methods, backup_worker_methods),
    .state_size = sizeof(struct backups),
    .create = backups_create,
    .tick = backups_tick,
    .deadline = backups_deadline,
    .destroy = backups_destroy,
};
