/* status - the state of each volume's backup, for users and for Prometheus. */
#include <stdlib.h>
#include <string.h>

#include "node/platform/apps/records/apps.h"
#include "node/platform/backup/backups.h"
#include "node/platform/backup/parts.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/app/backup_repository.h"
#include "proto/model/mounts.h"

static int by_name(const void *a, const void *b)
{
    const Fly__V1__VolumeBackup *x = *(Fly__V1__VolumeBackup *const *)a;
    const Fly__V1__VolumeBackup *y = *(Fly__V1__VolumeBackup *const *)b;
    const int order = strcmp(x->owner, y->owner);

    return order != 0 ? order : strcmp(x->name, y->name);
}

/* Appends the volumes that the apps use, unless `out` is NULL. Returns their number. */
static size_t app_volumes(const struct front *f, Fly__V1__VolumeBackup **out, struct pool *pool)
{
    size_t count = 0;

    for (size_t i = 0; i < apps_count(f); i++) {
        const Fly__V1__App *app = apps_at(f, i);
        for (size_t k = 0; app->current != NULL && k < app->current->n_processes; k++) {
            const Fly__V1__AppProcess *p = app->current->processes[k];
            for (size_t n = 0; p->slice != 0 && n < p->n_volumes; n++, count++) {
                if (out != NULL) {
                    out[count] = pool_message(pool, &fly__v1__volume_backup__descriptor);
                    out[count]->name = p->volumes[n];
                    out[count]->owner = app->owner;
                }
            }
        }
    }
    return count;
}

static void list_volumes(const struct backups *b, const char *subject, Fly__V1__BackupStatus *s,
                         struct pool *pool)
{
    const Fly__V1__BackupReport *report = backup_valid_report(b->settings, b->report);
    const size_t reported = report != NULL ? report->n_volumes : 0;
    const size_t count = reported + app_volumes(b->f, NULL, pool);
    const bool stored_none = report != NULL && report->run->backup[0] == '\0';

    s->volumes = pool_take(pool, count + 1, sizeof(void *));
    for (size_t i = 0; i < reported; i++) {
        s->volumes[i] = pool_take(pool, 1, sizeof *s->volumes[i]);
        *s->volumes[i] = *report->volumes[i];
    }
    (void)app_volumes(b->f, s->volumes + reported, pool);
    qsort(s->volumes, count, sizeof(void *), by_name);
    for (size_t i = 0; i < count; i++) {
        Fly__V1__VolumeBackup *v = s->volumes[i];
        if (s->n_volumes > 0 && by_name(&v, &s->volumes[s->n_volumes - 1]) == 0) {
            s->n_volumes -= v->time_ms != 0 || v->error[0] != '\0';
            if (v->time_ms == 0 && v->error[0] == '\0') {
                continue;
            }
        }
        if (subject == NULL || strcmp(subject, v->owner) == 0) {
            s->volumes[s->n_volumes++] = v;
        }
    }
    for (size_t i = 0; i < s->n_volumes; i++) {
        Fly__V1__VolumeBackup *v = s->volumes[i];
        v->error = stored_none && s->enabled ? s->last->error : v->error;
        v->state = pool_text(pool, backup_volume_state(b->settings, v, s->now_ms));
    }
}

static Fly__V1__BackupSettings *without_secrets(const Fly__V1__BackupSettings *settings,
                                                struct pool *pool)
{
    Fly__V1__BackupSettings *copy = pool_take(pool, 1, sizeof *copy);

    *copy = *settings;
    if (settings->repository == NULL) {
        return copy;
    }
    copy->repository = pool_message(pool, &fly__v1__backup_repository__descriptor);
    copy->repository->node = settings->repository->node;
    copy->repository->location = pool_take(pool, 1, BACKUP_LOCATION_SIZE);
    backup_location_text(settings->repository->location, copy->repository->location);
    return copy;
}

static void list_stored(const Fly__V1__BackupRepository *repository, Fly__V1__BackupStatus *s,
                        struct pool *pool)
{
    const char *names[BACKUP_STORED_MAX];

    s->n_stored = backup_repository_stored(repository, names);
    s->stored = pool_take(pool, s->n_stored + 1, sizeof(void *));
    for (size_t i = 0; i < s->n_stored; i++) {
        s->stored[i] = pool_text(pool, names[i]);
    }
}

/* Sets *out to those of the subject, and returns their number. */
static size_t list_omissions(Fly__V1__BackupOmission *const *all, size_t count, const char *subject,
                             Fly__V1__BackupOmission ***out, struct pool *pool)
{
    size_t listed = 0;

    *out = pool_take(pool, count + 1, sizeof(void *));
    for (size_t i = 0; i < count; i++) {
        if (subject == NULL || strcmp(subject, all[i]->owner) == 0) {
            (*out)[listed++] = all[i];
        }
    }
    return listed;
}

Fly__V1__BackupStatus *backup_status(const struct backups *b, const char *subject,
                                     struct owner_now now, struct pool *pool)
{
    const Fly__V1__BackupReport *report = backup_valid_report(b->settings, b->report);
    Fly__V1__BackupStatus *s = pool_message(pool, &fly__v1__backup_status__descriptor);
    const struct backup_view view = backup_holders_view(b, now.boot_ms);
    const char *busy = backup_busy_node(b);

    s->enabled = b->settings != NULL && b->settings->repository != NULL;
    if (b->settings != NULL && subject == NULL) {
        s->settings = without_secrets(b->settings, pool);
    }
    if (s->enabled && subject == NULL) {
        list_stored(b->settings->repository, s, pool);
    }
    s->running_on = pool_text(pool, busy != NULL ? busy : "");
    s->now_ms = front_wall_ms(b->f, now);
    s->next_ms = backup_next_ms(&view, s->now_ms);
    if (report != NULL) {
        s->last = pool_take(pool, 1, sizeof *s->last);
        *s->last = *report->run;
        if (subject != NULL && s->last->failures > 0) {
            s->last->error = pool_text(pool, "an admin can see the cause");
        }
        s->n_skipped =
            list_omissions(report->skipped, report->n_skipped, subject, &s->skipped, pool);
        s->n_one_by_one =
            list_omissions(report->one_by_one, report->n_one_by_one, subject, &s->one_by_one, pool);
    }
    list_volumes(b, subject, s, pool);
    return s;
}

static void put_header(FILE *out, const char *name, const char *help)
{
    (void)fprintf(out, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

static long long age_s(const Fly__V1__VolumeBackup *volume, int64_t now_ms)
{
    const long long age = (now_ms - volume->time_ms) / 1000;

    return volume->time_ms != 0 && age >= 0 ? age : -1;
}

void backups_write_metrics(const struct front *f, FILE *out, struct owner_now now)
{
    struct pool pool = {0};

    if (!f->issues || !f->open) {
        return;
    }
    const Fly__V1__BackupStatus *s = backup_status(backups_of(f), NULL, now, &pool);
    put_header(out, "flynode_backup_failures", "Consecutive backups that failed or were partial.");
    (void)fprintf(out, "flynode_backup_failures %u\n",
                  s->enabled && s->last != NULL ? s->last->failures : 0);
    put_header(out, "flynode_backup_overdue_seconds", "How long the next backup has been due.");
    (void)fprintf(out, "flynode_backup_overdue_seconds %lld\n",
                  s->enabled && s->now_ms > s->next_ms ? (long long)(s->now_ms - s->next_ms) / 1000
                                                       : 0);
    put_header(
        out, "flynode_volume_backup_age_seconds",
        "The age of the volume's newest backup; -1: it has none, or its date is in the future.");
    for (size_t i = 0; i < s->n_volumes; i++) {
        const Fly__V1__VolumeBackup *v = s->volumes[i];
        if (volume_name_ok(v->name) && fly_name_ok(v->owner)) {
            (void)fprintf(out,
                          "flynode_volume_backup_age_seconds{volume=\"%s\",owner=\"%s\","
                          "state=\"%s\"} %lld\n",
                          v->name, v->owner, v->state, age_s(v, s->now_ms));
        }
    }
    pool_free(&pool);
}
