/* change_snapshots - which snapshots a new rollout takes, and which ones it restores. */
#include <string.h>

#include "node/platform/apps/core/decide/change_parts.h"
#include "node/platform/apps/core/snapshots.h"

#define REFUSE(c, hint, ...)                                                                       \
    app_refuse((c)->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, hint,          \
               __VA_ARGS__)

/* `old` may be NULL. */
static Fly__V1__AppSnapshot *add_snapshot(const struct change *c, uint32_t slice,
                                          const Fly__V1__AppProcess *old)
{
    struct app_draft *d = c->d;
    const size_t index = d->rollout.n_snapshots++;
    Fly__V1__AppSnapshot *snapshot = &d->snapshots[index];

    *snapshot = (Fly__V1__AppSnapshot)FLY__V1__APP_SNAPSHOT__INIT;
    snapshot->id = c->v->step_id + index * SNAPSHOT_ID_STEP;
    snapshot->volumes = d->snapshot_volumes[index];
    snapshot->slice = slice;
    snapshot->rule = d->rollout.snapshot_rule;
    snapshot->release = d->current.pb.number;
    snapshot->next = d->next.pb.number;
    if (old != NULL) {
        snapshot->process = old->name;
        snapshot->image = old->image;
    }
    d->snapshot_pointers[index] = snapshot;
    return snapshot;
}

static bool is_covered(const struct app_draft *d, const char *volume)
{
    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        if (app_names_include(d->snapshots[i].volumes, d->snapshots[i].n_volumes, volume)) {
            return true;
        }
    }
    return false;
}

/* --- restores --- */

/* The host on which the release mounts the volume; 0: it does not. */
static uint32_t host_of(const Fly__V1__AppRelease *release, const char *volume)
{
    for (size_t i = 0; i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (app_names_include(p->volumes, p->n_volumes, volume)) {
            return p->slice;
        }
    }
    return 0;
}

static bool may_restore(const struct change *c, const Fly__V1__AppSnapshot *source)
{
    for (size_t i = 0; i < source->n_volumes; i++) {
        const char *volume = source->volumes[i];
        if (host_of(&c->d->next.pb, volume) != source->slice) {
            return REFUSE(c, NULL,
                          "the release does not mount volume '%s' on the host of its snapshot",
                          volume);
        }
        if (is_covered(c->d, volume)) {
            return REFUSE(c, NULL, "volume '%s' cannot be restored from two snapshots", volume);
        }
    }
    return true;
}

/* A service that runs must not keep its replicas, because their data is replaced. */
static void renew_users(struct app_draft *d, const Fly__V1__AppSnapshot *snapshot)
{
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = app_process_of(&d->app, p->release, p->digest);
        if (snapshot_is_mounted_by(snapshot, p) && !app_is_stopped(&d->app, old) &&
            !old->completed) {
            p->release = d->next.pb.number;
        }
    }
}

static bool plan_restore(const struct change *c, uint64_t id)
{
    struct app_draft *d = c->d;
    const Fly__V1__AppSnapshot *source = NULL;

    for (size_t i = 0; d->app.current != NULL && i < d->app.n_snapshots; i++) {
        source = d->app.snapshots[i]->id == id ? d->app.snapshots[i] : source;
    }
    if (source == NULL) {
        return REFUSE(c, "`flyrpc trash list` shows the snapshots that hosts keep",
                      "%s has no such snapshot", d->app.name);
    }
    if (!may_restore(c, source)) {
        return false;
    }
    const Fly__V1__AppProcess *next = app_process_named(&d->next.pb, source->process);
    Fly__V1__AppSnapshot *snapshot =
        add_snapshot(c, source->slice, next != NULL ? snapshots_upgraded(&d->app, next) : NULL);
    snapshot->source = id;
    snapshot->volumes = source->volumes;
    snapshot->n_volumes = source->n_volumes;
    renew_users(d, snapshot);
    return true;
}

static bool plan_restores(const struct change *c)
{
    const Fly__V1__AppRollout *rollout = c->q->rollout;

    if (!c->caller->admin && strcmp(c->caller->subject, c->d->app.owner) != 0) {
        return app_refuse(c->refusal, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING,
                          "ask the app's owner or an admin",
                          "a collaborator cannot restore the data of %s", c->d->app.name);
    }
    for (size_t i = 0; i < rollout->n_restores; i++) {
        if (!plan_restore(c, rollout->restores[i])) {
            return false;
        }
    }
    return true;
}

/* --- upgrades --- */

/* Whether the rollout gives the volume, which the app has already, to a new image. */
static bool needs_snapshot(const struct app_draft *d, const Fly__V1__AppProcess *p,
                           const char *volume)
{
    return snapshots_is_writer(p, volume) && !is_covered(d, volume) &&
           host_of(&d->current.pb, volume) == p->slice && p->slice != 0;
}

/* Returns whether it has added a volume. */
static bool add_volumes(struct app_draft *d, Fly__V1__AppSnapshot *snapshot,
                        const Fly__V1__AppProcess *p)
{
    const size_t before = snapshot->n_volumes;

    for (size_t i = 0; i < p->n_volumes; i++) {
        if (!needs_snapshot(d, p, p->volumes[i])) {
            continue;
        }
        if (snapshot->n_volumes == SNAPSHOT_VOLUMES_MAX) {
            snapshot->state = SNAPSHOT_STATE(SKIPPED);
            snapshot->cause = (char *)(uintptr_t) "too many volumes belong together";
            break;
        }
        snapshot->volumes[snapshot->n_volumes++] = p->volumes[i];
    }
    return snapshot->n_volumes > before;
}

/* The volumes of a process belong together, and so do those of processes that share one. */
static void plan_upgrade(const struct change *c, const Fly__V1__AppProcess *first,
                         const Fly__V1__AppProcess *old)
{
    struct app_draft *d = c->d;
    Fly__V1__AppSnapshot *snapshot = add_snapshot(c, first->slice, old);

    for (bool grows = add_volumes(d, snapshot, first); grows;) {
        grows = false;
        for (size_t i = 0; i < d->next.pb.n_processes; i++) {
            const Fly__V1__AppProcess *p = &d->next.processes[i];
            grows =
                (snapshot_precedes(&d->app, snapshot, p) && add_volumes(d, snapshot, p)) || grows;
        }
    }
    if (snapshot->rule == SNAPSHOT_RULE(WAIVED)) {
        snapshot->state = SNAPSHOT_STATE(SKIPPED);
        snapshot->cause = (char *)(uintptr_t) "the user has waived it";
    }
}

static bool lacks_snapshot(const struct app_draft *d, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < p->n_volumes; i++) {
        if (needs_snapshot(d, p, p->volumes[i])) {
            return true;
        }
    }
    return false;
}

bool change_plan_snapshots(const struct change *c)
{
    struct app_draft *d = c->d;
    const bool is_waived = d->rollout.snapshot_rule == SNAPSHOT_RULE(WAIVED);

    d->rollout.snapshot_rule = is_waived ? SNAPSHOT_RULE(WAIVED) : SNAPSHOT_RULE(REQUIRED);
    d->rollout.n_large_volumes = 0;
    if (d->rollout.n_restores > 0 && !plan_restores(c)) {
        return false;
    }
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->next.processes[i];
        const Fly__V1__AppProcess *old = snapshots_upgraded(&d->app, p);
        if (old == NULL || !lacks_snapshot(d, p)) {
            continue;
        }
        if (d->rollout.n_snapshots < APP_SNAPSHOTS_MAX) {
            plan_upgrade(c, p, old);
        } else if (!is_waived) {
            return REFUSE(c, "change fewer images at once, or add --skip-snapshot",
                          "a rollout takes at most %d snapshots", APP_SNAPSHOTS_MAX);
        }
    }
    return true;
}
