/* restore_resume - fits a restore to the unfinished ones that the apps' records describe. */
#include <string.h>

#include "client/backup/restore.h"
#include "client/lib/advice.h"

bool restore_continues(const struct restoring *r, const Fly__V1__App *record)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;

    return record->restoring != NULL &&
           (q->owner[0] == '\0' || strcmp(q->owner, record->owner) == 0) &&
           (q->app[0] == '\0' || strcmp(q->app, record->name) == 0 ||
            restore_includes_database(r, record)) &&
           (q->volume[0] == '\0' || backup_is_restoring(record, record->owner, q->volume));
}

bool restore_is_pending(const struct restoring *r, const char *owner, const char *volume,
                        const char *app)
{
    for (size_t i = 0; i < r->n_records; i++) {
        const Fly__V1__App *record = r->records[i];
        const Fly__V1__AppRestore *old = record->restoring;
        if (restore_continues(r, record) && strcmp(record->owner, owner) == 0 &&
            (app != NULL ? old->release && strcmp(record->name, app) == 0
                         : backup_names_include(old->pending, old->n_pending, volume))) {
            return true;
        }
    }
    return false;
}

/* --- the backup --- */

static bool read_records(struct restoring *r)
{
    r->n_records = 0;
    for (size_t i = 0; i < r->apps->n_apps; i++) {
        BACKUP_APPEND(r->job, r, records, r->apps->apps[i]->app);
    }
    for (size_t i = 0; i < r->manifest->n_apps; i++) {
        const Fly__V1__App *saved = r->manifest->apps[i]->record;
        if (restore_find_app(r, saved->owner, saved->name) != NULL) {
            continue;
        }
        const Fly__V1__App *record = restore_read_record(r, saved);
        if (record == NULL) {
            return false;
        }
        BACKUP_APPEND(r->job, r, records, record);
    }
    return true;
}

bool restore_find_unfinished(struct restoring *r, const struct backup_catalog *catalog)
{
    const Fly__V1__App *first = NULL;

    if (!read_records(r)) {
        return false;
    }
    for (size_t i = 0; r->job->request->from[0] == '\0' && i < r->n_records; i++) {
        const Fly__V1__App *record = r->records[i];
        if (!restore_continues(r, record)) {
            continue;
        }
        if (first != NULL && strcmp(first->restoring->backup, record->restoring->backup) != 0) {
            return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                               "apps %s and %s have unfinished restores from different backups: "
                               "finish each with %s, or choose one backup with %s and %s",
                               first->name, record->name, ADVISE_ACTION(ADVICE_RESTORE_EACH_APP),
                               ADVISE_ACTION(ADVICE_CHOOSE_BACKUP),
                               ADVISE_ACTION(ADVICE_OVERWRITE));
        }
        first = record;
    }
    if (first == NULL || strcmp(first->restoring->backup, r->backup->id) == 0) {
        return true;
    }
    r->backup = repository_find(catalog, first->restoring->backup);
    if (r->backup == NULL) {
        return backup_fail(r->job, FLY_NOT_FOUND,
                           "app %s has an unfinished restore from backup %s, which this repository "
                           "lacks: choose another backup with %s and %s",
                           first->name, first->restoring->backup,
                           ADVISE_ACTION(ADVICE_CHOOSE_BACKUP), ADVISE_ACTION(ADVICE_OVERWRITE));
    }
    r->manifest = repository_read_manifest(r->job, r->backup->id);
    return r->manifest != NULL && read_records(r);
}

/* --- the holds --- */

/* Adds the names that the restore is not going to write to `to`. */
static void add_others(struct backup_job *job, const Fly__V1__AppRestore *progress,
                       char *const *names, size_t count, Fly__V1__AppRestore *to)
{
    for (size_t i = 0; i < count; i++) {
        if (!backup_names_include(progress->pending, progress->n_pending, names[i])) {
            BACKUP_APPEND(job, to, pending, names[i]);
        }
    }
}

/* Takes over what this restore leaves of the earlier one. Another backup must replace all of it. */
static bool take_over(struct restoring *r, struct restore_hold *h)
{
    const Fly__V1__AppRestore *old = h->app->restoring;
    Fly__V1__AppRestore *progress = &h->progress;
    Fly__V1__AppRestore done = FLY__V1__APP_RESTORE__INIT;
    const size_t planned = progress->n_pending;

    add_others(r->job, progress, old->written, old->n_written, &done);
    add_others(r->job, progress, old->pending, old->n_pending, progress);
    if (strcmp(old->backup, progress->backup) == 0) {
        restore_note(
            r, backup_text(r->job, "continuing the unfinished restore of app %s", h->app->name));
    } else if (done.n_pending > 0 || progress->n_pending > planned ||
               (old->release && !progress->release)) {
        return backup_fail(r->job, FLY_FAILED_PRECONDITION,
                           "this would mix two backups in app %s, whose restore from backup %s has "
                           "not finished: finish it with %s, or end it with %s",
                           h->app->name, old->backup,
                           ADVISE_ACTION_ON(ADVICE_FINISH_RESTORE, h->app->name),
                           ADVISE_ACTION_ON(ADVICE_ABANDON_RESTORE, h->app->name));
    }
    progress->written = done.pending;
    progress->n_written = done.n_pending;
    progress->release = progress->release || old->release;
    h->recorded = true;
    return true;
}

static bool plan_hold(struct restoring *r, const Fly__V1__App *record)
{
    const Fly__V1__App *saved = restore_find_planned(r, record);
    struct restore_hold *h = backup_alloc(r->job, sizeof *h);

    h->app = record;
    fly__v1__app_restore__init(&h->progress);
    h->progress.backup = r->backup->id;
    h->progress.release = saved != NULL;
    for (size_t i = 0; i < r->plan.n_volumes; i++) {
        const Fly__V1__SavedVolume *v = r->plan.volumes[i];
        const bool is_of_database =
            saved != NULL && !restore_includes_database(r, record) && restore_includes_volume(r, v);
        h->has_databases = h->has_databases || is_of_database;
        if (is_of_database || backup_volume_user(record, v->owner, v->name) != NULL ||
            (saved != NULL && backup_volume_user(saved, v->owner, v->name) != NULL) ||
            backup_is_restoring(record, v->owner, v->name)) {
            BACKUP_APPEND(r->job, &h->progress, pending, v->name);
        }
    }
    if (h->progress.n_pending == 0 && !restore_continues(r, record)) {
        return true;
    }
    BACKUP_APPEND(r->job, r, holds, h);
    return record->restoring == NULL || take_over(r, h);
}

bool restore_plan_holds(struct restoring *r)
{
    bool ok = true;

    for (size_t i = 0; ok && i < r->n_records; i++) {
        ok = plan_hold(r, r->records[i]);
    }
    return ok;
}
