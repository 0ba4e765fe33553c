/*
 * restore_holds - keeps an app from running while its volumes are from different times.
 *
 * The app's record has the progress, so the hold outlasts this process.
 */
#include <string.h>

#include "client/backup/restore.h"
#include "client/cli/say.h"
#include "fly/v1/apps.rpc.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name

struct restore_hold *restore_find_hold(const struct restoring *r, const Fly__V1__App *app)
{
    for (size_t i = 0; i < r->n_holds; i++) {
        struct restore_hold *h = r->holds[i];
        if (strcmp(h->app->name, app->name) == 0 && strcmp(h->app->owner, app->owner) == 0) {
            return h;
        }
    }
    return NULL;
}

bool restore_hold_awaits(const struct restore_hold *h, const Fly__V1__SavedVolume *v)
{
    return strcmp(h->app->owner, v->owner) == 0 &&
           backup_names_include(h->progress.pending, h->progress.n_pending, v->name);
}

/* --- the record --- */

static bool submit(struct restoring *r, const struct restore_hold *h, Fly__V1__AppChange change,
                   Fly__V1__ChangeAppRequest request)
{
    request.name = h->app->name;
    request.owner = h->app->owner;
    request.change = change;
    request.any_revision = true;
    request.id = fly_rng_next(&r->job->command->session.rng) | 1;
    return backup_call(r->job, &rpc_apps_change, &request.base) != NULL;
}

static bool store_progress(struct restoring *r, struct restore_hold *h, bool stops)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    request.restoring = &h->progress;
    request.restore_stops = stops;
    const bool ok = submit(r, h, CHANGE(RESTORE), request);
    if (ok || r->job->error.status != FLY_ABORTED) { /* otherwise a rollout was in the way */
        h->recorded = true;
        h->stopped = h->stopped || stops;
    }
    return ok;
}

/* A start also starts the services that a user had stopped. */
static bool start_without_record(struct restoring *r, const struct restore_hold *h)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;

    if (!submit(r, h, CHANGE(START), request)) {
        return false;
    }
    for (size_t i = 0; i < h->app->current->n_processes; i++) {
        if (h->app->current->processes[i]->stopped) {
            BACKUP_APPEND(r->job, &request, services, h->app->current->processes[i]->name);
        }
    }
    return request.n_services == 0 || submit(r, h, CHANGE(STOP), request);
}

static void end(struct restoring *r, struct restore_hold *h)
{
    const Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    const bool starts = h->app->restoring != NULL && h->app->restoring->starts_app
                            ? true
                            : h->stopped && !h->app->stopped;
    bool ok = true;

    h->ended = true;
    if (starts) {
        command_step(r->job->command, "start_app", h->app->name, "starting app %s", h->app->name);
    }
    if (h->recorded) {
        ok = submit(r, h, CHANGE(RESTORE), request) ||
             r->job->error.status == FLY_FAILED_PRECONDITION; /* the record has no restore */
    } else if (starts) {
        ok = start_without_record(r, h);
    }
    if (!ok) {
        (void)restore_problem(r, "cannot start app", h->app->name, h->app->owner);
    }
}

/* --- the volumes --- */

static bool is_complete(const struct restore_hold *h)
{
    return h->progress.n_pending == 0 && !h->progress.release;
}

/* A single volume is replaced atomically, so it is of one time whatever became of its import. */
static bool is_untouched(const struct restore_hold *h)
{
    const Fly__V1__AppRestore *progress = &h->progress;

    return h->app->restoring == NULL && progress->n_written == 0 &&
           (!h->doubtful || (progress->n_pending == 1 && !progress->release));
}

bool restore_hold_apps(struct restoring *r, const Fly__V1__SavedVolume *v, bool stops)
{
    for (size_t i = 0; i < r->n_holds; i++) {
        const struct restore_hold *h = r->holds[i];
        if (h->failed && h->app->current != NULL && restore_hold_awaits(h, v)) {
            return backup_fail(r->job, FLY_CANCELLED,
                               "it was not written, because the restore of app %s has failed",
                               h->app->name);
        }
    }
    for (size_t i = 0; i < r->n_holds; i++) {
        struct restore_hold *h = r->holds[i];
        if (h->ended || !restore_hold_awaits(h, v)) {
            continue;
        }
        const bool uses = backup_volume_user(h->app, v->owner, v->name) != NULL ||
                          (h->has_databases && h->app->current != NULL);
        const bool must_stop = stops && !h->stopped && uses;
        if (must_stop && !h->app->stopped) {
            command_step(r->job->command, "stop_app", h->app->name, "stopping app %s",
                         h->app->name);
        }
        /* the replicas of a destroyed app may still be ending */
        const bool waits = must_stop || (stops && h->app->current == NULL);
        if (!store_progress(r, h, must_stop) || (waits && !restore_await_stop(r->job, h->app))) {
            return false;
        }
    }
    return true;
}

static void mark_written(struct backup_job *job, Fly__V1__AppRestore *progress, char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < progress->n_pending; i++) {
        if (strcmp(progress->pending[i], name) != 0) {
            progress->pending[kept++] = progress->pending[i];
        }
    }
    progress->n_pending = kept;
    BACKUP_APPEND(job, progress, written, name);
}

void restore_release_apps(struct restoring *r, const Fly__V1__SavedVolume *v,
                          enum restore_outcome outcome)
{
    const bool interrupted = session_resume();

    for (size_t i = 0; i < r->n_holds; i++) {
        struct restore_hold *h = r->holds[i];
        if (h->ended || !restore_hold_awaits(h, v)) {
            continue;
        }
        h->failed = h->failed || outcome != RESTORE_WRITTEN;
        h->doubtful = h->doubtful || outcome == RESTORE_DOUBTFUL;
        if (outcome == RESTORE_WRITTEN) {
            mark_written(r->job, &h->progress, v->name);
        }
        if (is_complete(h) || (h->app->current != NULL && is_untouched(h))) {
            end(r, h);
        } else if (outcome == RESTORE_WRITTEN) {
            (void)store_progress(r, h, false); /* or a later restore writes the volume again */
        }
    }
    if (interrupted) {
        session_interrupt();
    }
}

void restore_end_holds(struct restoring *r)
{
    const bool interrupted = session_resume();

    for (size_t i = 0; i < r->n_holds; i++) {
        struct restore_hold *h = r->holds[i];
        if (h->ended) {
            continue;
        }
        if (is_complete(h) || is_untouched(h)) {
            end(r, h);
            continue;
        }
        (void)backup_fail(r->job, FLY_ABORTED,
                          "it is partly restored, and cannot start before `flyrpc backup restore` "
                          "has finished with --from %s --skip-existing",
                          r->backup->id);
        (void)restore_problem(r, "app", h->app->name, h->app->owner);
    }
    if (interrupted) {
        session_interrupt();
    }
}
