/*
 * change_restoring - records the progress of a restore. A restore writes one volume after the
 * other, so until it has finished, the app must not start on them.
 */
#include <string.h>

#include "node/platform/apps/core/decide/change_parts.h"
#include "node/platform/apps/core/standby/pause.h"
#include "proto/model/mounts.h"

#define CHANGE(name) FLY__V1__APP_CHANGE__APP_CHANGE_##name

enum { BACKUP_ID_MAX = 64, RESTORED_VOLUMES_MAX = 4096 };

static bool mounts_any(const Fly__V1__AppProcess *p, const Fly__V1__AppRestore *restore)
{
    for (size_t i = 0; p != NULL && i < p->n_volumes; i++) {
        if (app_names_include(restore->pending, restore->n_pending, p->volumes[i]) ||
            app_names_include(restore->written, restore->n_written, p->volumes[i])) {
            return true;
        }
    }
    return false;
}

/* The volumes outlast `apps destroy`, and so does their restore. It does not reserve the name. */
static bool is_unrelated_app(const struct change *c)
{
    const Fly__V1__AppRollout *rollout = c->q->rollout;
    const Fly__V1__App *app = &c->d->app;
    bool unrelated = c->q->change == CHANGE(DEPLOY) && c->q->restore == NULL &&
                     !app_has_release(app) && !mounts_any(rollout->command, app->restoring);

    for (size_t i = 0; unrelated && i < rollout->release->n_processes; i++) {
        unrelated = !mounts_any(rollout->release->processes[i], app->restoring);
    }
    return unrelated;
}

bool change_spares_restore(const struct change *c)
{
    const Fly__V1__ChangeAppRequest *q = c->q;
    struct app_draft *d = c->d;

    if (d->app.restoring == NULL) {
        return true;
    }
    if (is_unrelated_app(c)) {
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_STOPPED, c->v->wall_ms,
                    c->caller->subject, "abandoned the restore from backup %s",
                    d->app.restoring->backup);
        d->app.restoring = NULL;
        return true;
    }
    if ((q->change == CHANGE(STOP) && q->n_services == 0) || q->change == CHANGE(DESTROY)) {
        d->restoring = *d->app.restoring;
        d->restoring.starts_app = false;
        d->app.restoring = &d->restoring;
    }
    const bool finishes =
        q->restore != NULL && q->restoring != NULL && (q->dry_run || q->restoring->n_pending == 0);
    const bool starts = q->change == CHANGE(START) || q->change == CHANGE(RESTART) ||
                        q->change == CHANGE(SCALE) || (q->change == CHANGE(DEPLOY) && !finishes);
    return !starts ||
           app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                      "wait for `flyrpc backup restore`, or repeat it, or end it with --app NAME "
                      "--abandon",
                      "the restore of %s from backup %s has not finished, so its data may be from "
                      "different times",
                      d->app.name, d->app.restoring->backup);
}

static bool are_volumes(char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (!volume_name_ok(names[i])) {
            return false;
        }
    }
    return count <= RESTORED_VOLUMES_MAX;
}

static bool is_valid(const Fly__V1__AppRestore *given)
{
    const size_t digits = strspn(given->backup, "0123456789abcdef");

    return digits > 0 && digits <= BACKUP_ID_MAX && given->backup[digits] == '\0' &&
           are_volumes(given->pending, given->n_pending) &&
           are_volumes(given->written, given->n_written);
}

static bool is_to_be_written(const Fly__V1__AppRestore *restore, const Fly__V1__AppStandby *entry)
{
    for (size_t i = 0; i < restore->n_pending; i++) {
        if (app_names_include(entry->volumes, entry->n_volumes, restore->pending[i])) {
            return true;
        }
    }
    return false;
}

/* Only a primary that answers and has not begun to hand over can give its volumes up. */
static bool pause_standbys(const struct change *c)
{
    for (size_t i = 0; i < c->d->app.n_standbys; i++) {
        Fly__V1__AppStandby *entry = &c->d->standbys[i];
        const struct app_host *primary = view_host(c->v, entry->primary);
        const bool is_lost = change_host_is_given_up(c, entry->primary);
        if (entry->standby == 0 || !is_to_be_written(c->q->restoring, entry)) {
            continue;
        }
        if (!is_lost && (primary->up == NULL || entry->move != 0)) {
            return app_refuse(c->refusal, FLY_ABORTED, FLY__V1__REASON__REASON_BUSY,
                              "repeat the restore, which names the next step",
                              "volume '%s' is moving, or its host %s is unreachable",
                              entry->volumes[0], primary->name);
        }
        pause_standby(c->d, c->v, entry, is_lost);
    }
    return true;
}

static bool store(const struct change *c)
{
    struct app_draft *d = c->d;
    const bool stops = c->q->restore_stops && d->app.current != NULL && !d->app.stopped;
    const bool starts_app = stops || (d->app.restoring != NULL && d->app.restoring->starts_app);

    if (!change_may_restore(c)) {
        return false;
    }
    if (!is_valid(c->q->restoring)) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "a restore needs the id of its backup, and valid volume names");
    }
    if (!pause_standbys(c)) {
        return false;
    }
    d->restoring = *c->q->restoring;
    d->restoring.starts_app = starts_app;
    d->app.restoring = &d->restoring;
    return !stops || change_stop(c);
}

/* Unlike `flyrpc start`, this leaves the services stopped that a user has stopped. */
static bool start_again(const struct change *c)
{
    struct app_draft *d = c->d;
    bool stopped[APP_PROCESSES_MAX] = {false};

    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        stopped[i] = d->current.processes[i].stopped;
    }
    const bool ok = change_start(c);
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        d->current.processes[i].stopped = stopped[i];
    }
    return ok;
}

static bool end(const struct change *c)
{
    struct app_draft *d = c->d;
    const Fly__V1__AppRestore *old = d->app.restoring;

    if (!c->caller->admin && strcmp(c->caller->subject, d->app.owner) != 0) {
        return app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                          "ask the app's owner or an admin", "a collaborator cannot end a restore");
    }
    if (old == NULL) {
        return app_refuse(c->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, NULL,
                          "%s has no unfinished restore", d->app.name);
    }
    d->app.restoring = NULL;
    if (c->q->restore_stops) {
        draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_STOPPED, c->v->wall_ms,
                    c->caller->subject, "abandoned the restore from backup %s", old->backup);
        return true;
    }
    return !old->starts_app || d->app.current == NULL || start_again(c);
}

bool change_restoring(const struct change *c)
{
    if (c->q->n_services > 0) {
        return app_refuse(c->refusal, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC,
                          NULL, "a restore concerns all services of an app");
    }
    return c->q->restoring != NULL ? store(c) : end(c);
}
