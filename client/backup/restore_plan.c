/* restore_plan - chooses the backup and what to restore from it. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/backup/restore.h"
#include "client/lib/advice.h"
#include "client/lib/output/shape.h"
#include "fly/v1/apps.rpc.h"
#include "fly/v1/edge.rpc.h"
#include "fly/v1/work.rpc.h"
#include "proto/base/check.h"

/* --- the backup --- */

static bool is_wanted(const Fly__V1__StartBackupRequest *q, const char *wanted, const char *owner,
                      const char *name)
{
    return strcmp(wanted, name) == 0 && (q->owner[0] == '\0' || strcmp(q->owner, owner) == 0);
}

/* A failed deploy under an app's name must not hide that app, in the same backup or an older one.
 */
enum rank { RANK_ABSENT, RANK_FAILED, RANK_VALUES, RANK_LISTED };

static enum rank rank(const Fly__V1__App *saved)
{
    return backup_app_is_listed(saved) ? RANK_LISTED
           : saved->preset != NULL     ? RANK_VALUES
                                       : RANK_FAILED;
}

/* The app of the highest rank that the request names; NULL: it names none. */
static const Fly__V1__SavedApp *find_named(const Fly__V1__StartBackupRequest *q,
                                           const Fly__V1__BackupManifest *m)
{
    const Fly__V1__SavedApp *found = NULL;

    for (size_t i = 0; i < m->n_apps; i++) {
        const Fly__V1__App *app = m->apps[i]->record;
        if (is_wanted(q, q->app, app->owner, app->name) &&
            (found == NULL || rank(app) > rank(found->record))) {
            found = m->apps[i];
        }
    }
    return found;
}

/* How many apps or volumes of the manifest the request can mean. */
static size_t count_named(const Fly__V1__StartBackupRequest *q, const Fly__V1__BackupManifest *m)
{
    const Fly__V1__SavedApp *best = find_named(q, m);
    size_t count = 0;

    for (size_t i = 0; best != NULL && i < m->n_apps; i++) {
        const Fly__V1__App *app = m->apps[i]->record;
        count += is_wanted(q, q->app, app->owner, app->name) && rank(app) == rank(best->record);
    }
    for (size_t i = 0; i < m->n_volumes; i++) {
        const Fly__V1__SavedVolume *v = m->volumes[i];
        count += v->image != NULL && is_wanted(q, q->volume, v->owner, v->name);
    }
    return count;
}

static bool names_one(const Fly__V1__StartBackupRequest *q)
{
    return q->app[0] != '\0' || q->volume[0] != '\0';
}

static enum rank rank_manifest(const Fly__V1__StartBackupRequest *q,
                               const Fly__V1__BackupManifest *m)
{
    const Fly__V1__SavedApp *app = find_named(q, m);

    return app != NULL                              ? rank(app->record)
           : !names_one(q) || count_named(q, m) > 0 ? RANK_LISTED
                                                    : RANK_ABSENT;
}

static bool has_contents(const struct backup_snapshot *s, bool counts_unlisted)
{
    return s->is_manifest && s->apps + s->volumes + s->queues + s->machines_files >
                                 (counts_unlisted ? 0 : s->unlisted_apps + s->machines_files);
}

static bool has_only_unlisted(const struct backup_catalog *catalog)
{
    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        if (has_contents(catalog->snapshots[i], false)) {
            return false;
        }
    }
    return true;
}

/* The backups of a new or half-restored cluster must not hide the older ones. NULL: failed. */
static const char *choose_series(struct backup_job *job, const struct backup_catalog *catalog)
{
    const struct backup_snapshot *newest = NULL;
    const struct backup_snapshot *other = NULL;
    const bool counts_unlisted = has_only_unlisted(catalog);

    for (size_t i = 0; i < catalog->n_snapshots; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        if (!has_contents(s, counts_unlisted)) {
            continue;
        }
        if (names_one(job->request) && strcmp(s->series, job->order->own_series) == 0) {
            return s->series;
        }
        newest = newest != NULL ? newest : s;
        other = other == NULL && strcmp(s->series, newest->series) != 0 ? s : other;
    }
    if (newest == NULL) {
        (void)backup_fail(job, FLY_NOT_FOUND,
                          "the repository has no backup with an app, a volume or a queue: name "
                          "another REPOSITORY");
    } else if (other != NULL) {
        (void)backup_fail(job, FLY_FAILED_PRECONDITION,
                          "the repository has backups of several clusters, such as %s and %s: see "
                          "`flyrpc backup list`, and choose one with %s",
                          newest->id, other->id, ADVISE_ACTION(ADVICE_CHOOSE_BACKUP));
    }
    return newest != NULL && other == NULL ? newest->series : NULL;
}

/* The newest backup that has what the request names. */
static bool choose_backup(struct restoring *r, const struct backup_catalog *catalog)
{
    struct backup_job *job = r->job;
    const Fly__V1__StartBackupRequest *q = job->request;

    if (q->from[0] != '\0') {
        r->backup = repository_backup(job, catalog, q->from);
        r->manifest = r->backup != NULL ? repository_read_manifest(job, r->backup->id) : NULL;
        return r->manifest != NULL;
    }
    if (catalog->damaged) {
        return backup_fail(job, FLY_DATA_LOSS,
                           "the repository is damaged, and its newest backup may be unreadable: "
                           "see `flyrpc backup list`, and choose a backup with %s",
                           ADVISE_ACTION(ADVICE_CHOOSE_BACKUP));
    }
    const char *series = choose_series(job, catalog);
    const bool counts_unlisted = names_one(q) || has_only_unlisted(catalog);
    enum rank best = RANK_ABSENT;
    for (size_t i = 0; series != NULL && i < catalog->n_snapshots && best != RANK_LISTED; i++) {
        const struct backup_snapshot *s = catalog->snapshots[i];
        if (!has_contents(s, counts_unlisted) || strcmp(s->series, series) != 0) {
            continue;
        }
        Fly__V1__BackupManifest *manifest = repository_read_manifest(job, s->id);
        if (manifest == NULL) {
            return false;
        }
        if (best == RANK_ABSENT || rank_manifest(q, manifest) > best) {
            best = rank_manifest(q, manifest);
            r->backup = s;
            r->manifest = manifest;
        }
    }
    return r->manifest != NULL;
}

/* --- the selection --- */

/* Notes something that exists already. Returns whether it is to be restored nevertheless. */
static bool meets(struct restoring *r, const char *kind, const char *name, const char *owner)
{
    const bool pending =
        (strcmp(kind, "volume") == 0 && restore_is_pending(r, owner, name, NULL)) ||
        (strcmp(kind, "app") == 0 && restore_is_pending(r, owner, NULL, name));
    const char *text =
        backup_text(r->job, "%s %s%s%s", kind, name, owner[0] != '\0' ? " of " : "", owner);

    (void)json_array_append_new(json_object_get(r->job->result, "existing"), shape_text(text));
    if (r->job->request->skip_existing && !pending) {
        command_say(r->job->command, "keeping %s, which exists", text);
        return false;
    }
    return true;
}

static int by_name(const void *a, const void *b)
{
    const Fly__V1__SavedVolume *x = *(Fly__V1__SavedVolume *const *)a;
    const Fly__V1__SavedVolume *y = *(Fly__V1__SavedVolume *const *)b;
    const int order = strcmp(x->owner, y->owner);

    return order != 0 ? order : strcmp(x->name, y->name);
}

/* The restore of one app does not take the data of another app back in time. */
static bool is_borrowed(struct restoring *r, const Fly__V1__App *app, const Fly__V1__SavedVolume *v)
{
    const Fly__V1__AppRelease *release = app->current;
    const Fly__V1__App *lender = restore_find_claimant(r, app, v->name);

    if (lender == NULL || restore_find_volume(r, v->owner, v->name) == NULL ||
        restore_is_pending(r, v->owner, v->name, NULL) ||
        !backup_names_include(release->external_volumes, release->n_external_volumes, v->name)) {
        return false;
    }
    restore_note(
        r,
        backup_text(r->job,
                    "the external volume %s belongs to app %s, and stays as it is: %s restores it",
                    v->name, lender->name, ADVISE_ACTION(ADVICE_RESTORE_VOLUME)));
    return true;
}

static void select_volumes(struct restoring *r, const Fly__V1__App *app)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;

    for (size_t i = 0; i < r->manifest->n_volumes; i++) {
        Fly__V1__SavedVolume *v = r->manifest->volumes[i];
        const bool wanted = app != NULL
                                ? backup_volume_user(app, v->owner, v->name) != NULL ||
                                      restore_includes_volume(r, v) ||
                                      restore_is_pending(r, v->owner, v->name, NULL)
                                : !names_one(q) || is_wanted(q, q->volume, v->owner, v->name);
        if (wanted && v->image != NULL && (app == NULL || !is_borrowed(r, app, v)) &&
            (restore_find_volume(r, v->owner, v->name) == NULL ||
             meets(r, "volume", v->name, v->owner))) {
            BACKUP_APPEND(r->job, &r->plan, volumes, v);
        }
    }
    if (r->plan.n_volumes > 0) {
        qsort(r->plan.volumes, r->plan.n_volumes, sizeof(void *), by_name);
    }
}

/* Whether the app's release was lost with all hosts that stored it. A doubt counts as no. */
static bool has_lost_release(struct restoring *r, const Fly__V1__App *live)
{
    Fly__V1__ReleasesRequest request = FLY__V1__RELEASES_REQUEST__INIT;
    uint8_t key[crypto_box_PUBLICKEYBYTES]; /* hosts seal the variables for it */
    uint8_t unused[crypto_box_SECRETKEYBYTES];

    if (live->current == NULL || live->unmanaged || r->volumes->n_unreachable > 0) {
        return false;
    }
    FLY_CHECK(crypto_box_keypair(key, unused) == 0);
    request.key = (ProtobufCBinaryData){sizeof key, key};
    request.app = live->name;
    request.subject = live->owner;
    request.number = live->current->number;
    request.digest = live->current->processes[0]->digest;
    request.software = UINT32_MAX;
    const Fly__V1__ReleasesReply *stored = backup_call(r->job, &rpc_edge_releases, &request.base);
    if (stored == NULL || stored->n_releases > 0 || stored->n_unreachable > 0) {
        return false;
    }
    restore_note(r, backup_text(r->job,
                                "release %u of app %s was lost with its hosts, so the app gets the "
                                "backup's release",
                                live->current->number, live->name));
    return true;
}

/* A restore never takes an app's only releases away. */
static bool predates_release(const struct restoring *r, const Fly__V1__App *saved)
{
    return backup_app_is_pending(saved) &&
           app_has_release(restore_find_app(r, saved->owner, saved->name));
}

/* An unlisted app that is still pending does not make the restore of a whole cluster ask. */
static bool stays_pending(const struct restoring *r, const Fly__V1__App *saved)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;

    for (size_t i = 0; !names_one(q) && i < r->n_records; i++) {
        const Fly__V1__App *live = r->records[i];
        if (strcmp(live->name, saved->name) == 0 && strcmp(live->owner, saved->owner) == 0) {
            return rank(saved) == RANK_FAILED
                       ? app_is_pending(live)
                       : rank(saved) == RANK_VALUES && app_holds_name(live) && !q->overwrite;
        }
    }
    return false;
}

static bool needs_app(struct restoring *r, const Fly__V1__App *app)
{
    const Fly__V1__App *live = restore_find_app(r, app->owner, app->name);

    if (predates_release(r, app) || stays_pending(r, app)) {
        restore_note(
            r, backup_text(r->job,
                           "app %s had no release at the time of the backup, so it stays as it is",
                           app->name));
        return false;
    }
    return live == NULL || !restore_overwrites(app, live) ||
           (r->job->request->skip_existing && has_lost_release(r, live)) ||
           meets(r, "app", app->name, app->owner);
}

static void select_all(struct restoring *r)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;
    const Fly__V1__SavedApp *named = find_named(q, r->manifest);

    for (size_t i = 0; i < r->manifest->n_apps; i++) {
        Fly__V1__SavedApp *saved = r->manifest->apps[i];
        const Fly__V1__App *app = saved->record;
        if ((saved == named || !names_one(q) || restore_includes_database(r, app)) &&
            needs_app(r, app)) {
            BACKUP_APPEND(r->job, &r->plan, apps, saved);
        }
    }
    select_volumes(r, named != NULL ? named->record : NULL);
    if (!names_one(q) && restore_plan_machines_file(r)) {
        r->restores_machines_file = meets(r, "machines", "file", "");
        if (!r->restores_machines_file) {
            restore_drop_new_machines(r);
        }
    }
    /* A queue only gains the jobs that it lacks. In the cluster that made the backup, or if the
     * queue has forgotten finished jobs, those may have run already. */
    for (size_t i = 0; !names_one(q) && i < r->manifest->n_queues; i++) {
        Fly__V1__SavedQueue *saved = r->manifest->queues[i];
        const Fly__V1__WorkQueue *live = restore_find_queue(r, saved->queue->name);
        if (live == NULL ||
            (strcmp(r->backup->series, r->job->order->own_series) != 0 &&
             live->worked_total <= live->worked) ||
            meets(r, "queue", saved->queue->name, "")) {
            BACKUP_APPEND(r->job, &r->plan, queues, saved);
        }
    }
}

static bool read_cluster(struct restoring *r)
{
    struct backup_job *job = r->job;
    Fly__V1__WorkRequest queues = FLY__V1__WORK_REQUEST__INIT;

    queues.kind = FLY__V1__WORK_KIND__WORK_KIND_QUEUES;
    r->apps = backup_list_apps(job, false);
    r->hosts = r->apps != NULL ? backup_list_hosts(job) : NULL;
    r->volumes = r->hosts != NULL ? backup_list_volumes(job) : NULL;
    r->queues = r->volumes != NULL ? backup_call(job, &rpc_work_read, &queues.base) : NULL;
    return r->queues != NULL;
}

static bool check_named(const struct restoring *r)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;
    const size_t named = count_named(q, r->manifest);

    return !names_one(q) || named == 1 ||
           backup_fail(r->job, FLY_NOT_FOUND, "%s %s %s%s: %s",
                       named > 1            ? "several users have the"
                       : q->from[0] != '\0' ? "the backup does not have the"
                                            : "no backup has the",
                       q->app[0] != '\0' ? "app" : "volume", q->app, q->volume,
                       named > 1 ? "choose one with --owner"
                                 : "`flyrpc backup list --from ID` shows what a backup has");
}

/* For a request that names one app of the manifest. */
static const Fly__V1__SavedApp *named_app(const struct restoring *r)
{
    const Fly__V1__SavedApp *saved = find_named(r->job->request, r->manifest);

    FLY_CHECK(saved != NULL);
    return saved;
}

/* An unfinished copy continues with its own backup, as any other restore does. */
static bool choose_copy(struct restoring *r, const struct backup_catalog *catalog)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;

    if (!check_named(r)) {
        return false;
    }
    const Fly__V1__App copy = {.name = q->copy_name, .owner = named_app(r)->record->owner};
    const Fly__V1__App *record = restore_read_record(r, &copy);
    if (record == NULL) {
        return false;
    }
    const struct backup_snapshot *begun = record->restoring != NULL && q->from[0] == '\0'
                                              ? repository_find(catalog, record->restoring->backup)
                                              : NULL;
    if (begun != NULL) {
        r->backup = begun;
        r->manifest = repository_read_manifest(r->job, begun->id);
    }
    return r->manifest != NULL && check_named(r) && restore_make_copy(r, named_app(r), record);
}

/* A restore of several apps goes on without one whose name is taken, and reports that. */
static bool check_names(struct restoring *r)
{
    const Fly__V1__StartBackupRequest *q = r->job->request;

    for (size_t i = 0; q->app[0] != '\0' && i < r->plan.n_apps; i++) {
        const Fly__V1__App *saved = r->plan.apps[i]->record;
        Fly__V1__GetAppRequest request = FLY__V1__GET_APP_REQUEST__INIT;
        if (backup_app_is_pending(saved) && !saved->created) {
            continue; /* what a failed deploy has left holds no name */
        }
        request.name = saved->name;
        request.owner = saved->owner;
        request.with_pending = true;
        const Fly__V1__GetAppReply *got = backup_call(r->job, &rpc_apps_get, &request.base);
        if (got == NULL) {
            return false;
        }
        if (got->name_taken[0] != '\0') {
            const bool copies = q->copy_name[0] != '\0';
            return backup_fail(r->job, FLY_ALREADY_EXISTS, "%s: %s%s", got->name_taken,
                               copies ? "choose another name for the copy"
                                      : "free it, or restore a copy with ",
                               copies ? "" : ADVISE_ACTION(ADVICE_RESTORE_AS_COPY));
        }
    }
    return true;
}

bool restore_plan(struct restoring *r)
{
    struct backup_job *job = r->job;
    struct backup_catalog catalog;

    (void)json_object_set_new(job->result, "notes", json_array());
    if (!repository_list(job, &catalog) || !choose_backup(r, &catalog) || !read_cluster(r) ||
        (job->request->copy_name[0] != '\0' && !choose_copy(r, &catalog)) ||
        !restore_find_unfinished(r, &catalog) || !check_named(r)) {
        return false;
    }
    (void)json_object_update_new(job->result,
                                 json_pack("{s:s,s:o,s:[]}", "backup", r->backup->id, "time",
                                           shape_time_or_null(r->manifest->time_ms), "existing"));
    if (job->request->app[0] != '\0' && predates_release(r, named_app(r)->record)) {
        return backup_fail(job, FLY_FAILED_PRECONDITION,
                           "app %s had no release at the time of backup %s: choose another with %s",
                           job->request->app, r->backup->id, ADVISE_ACTION(ADVICE_CHOOSE_BACKUP));
    }
    if (job->request->app[0] != '\0') {
        restore_choose_databases(r, named_app(r)->record);
    }
    select_all(r);
    r->volume_tried = backup_alloc(job, r->plan.n_volumes * sizeof(bool));
    return check_names(r) && restore_check_obstacles(r) && restore_plan_holds(r);
}
