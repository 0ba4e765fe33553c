#include "node/platform/apps/core/snapshots.h"

#include <string.h>

#define PHASE(name) FLY__V1__APP_PHASE__APP_PHASE_##name

bool snapshots_is_writer(const Fly__V1__AppProcess *p, const char *volume)
{
    return app_names_include(p->volumes, p->n_volumes, volume) &&
           !app_names_include(p->read_only_volumes, p->n_read_only_volumes, volume);
}

static bool writes_any(const Fly__V1__AppProcess *p, char *const *volumes, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (snapshots_is_writer(p, volumes[i])) {
            return true;
        }
    }
    return false;
}

const Fly__V1__AppProcess *snapshots_upgraded(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; app->current != NULL && i < app->current->n_processes; i++) {
        const Fly__V1__AppProcess *old = app->current->processes[i];
        if (strcmp(old->image, p->image) != 0 && strcmp(old->digest, p->digest) != 0 &&
            writes_any(p, old->volumes, old->n_volumes) &&
            (strcmp(old->name, p->name) == 0 || /* or else it was renamed */
             (app_process_named(app->rollout->release, old->name) == NULL &&
              app_process_named(app->current, p->name) == NULL))) {
            return old;
        }
    }
    return NULL;
}

bool snapshot_is_mounted_by(const Fly__V1__AppSnapshot *snapshot, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < snapshot->n_volumes; i++) {
        if (app_names_include(p->volumes, p->n_volumes, snapshot->volumes[i])) {
            return true;
        }
    }
    return false;
}

bool snapshot_precedes(const Fly__V1__App *app, const Fly__V1__AppSnapshot *snapshot,
                       const Fly__V1__AppProcess *p)
{
    if (app_release_of(app, p) == app->current) {
        return false;
    }
    if (snapshot->source != 0 || app_is_command(app, p)) {
        return snapshot_is_mounted_by(snapshot, p);
    }
    return writes_any(p, snapshot->volumes, snapshot->n_volumes) &&
           snapshots_upgraded(app, p) != NULL;
}

bool snapshot_is_due(const Fly__V1__App *app, const Fly__V1__AppSnapshot *snapshot)
{
    const Fly__V1__AppRollout *rollout = app->rollout;

    if (snapshot->state != SNAPSHOT_STATE(WANTED) || rollout->undoes) {
        return snapshot->state == SNAPSHOT_STATE(UNDOING);
    }
    if (rollout->phase != PHASE(START)) {
        return rollout->phase == PHASE(COMMAND) && rollout->command != NULL &&
               snapshot_precedes(app, snapshot, rollout->command) &&
               app_slots(app, rollout->command, 0, SLOTS_RUNNING) > 0;
    }
    /* A service that waits for its dependencies leaves its volumes to its predecessor. */
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = rollout->release->processes[i];
        if (snapshot_precedes(app, snapshot, p) &&
            (!p->waiting || app_slots(app, p, 0, SLOTS_ALL) > 0)) {
            return true;
        }
    }
    return snapshot->source != 0;
}

const Fly__V1__AppSnapshotReport *snapshots_find_report(Fly__V1__AppSnapshotReport *const *reports,
                                                        size_t count,
                                                        const Fly__V1__AppSnapshot *snapshot)
{
    const bool undo = snapshot->state == SNAPSHOT_STATE(UNDOING);

    for (size_t i = 0; i < count; i++) {
        if (reports[i]->id == snapshot->id && (reports[i]->undo != 0) == undo) {
            return reports[i];
        }
    }
    return NULL;
}

bool snapshots_displace(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < app->rollout->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = app->rollout->snapshots[i];
        const bool replaces = app->rollout->undoes ? snapshot->state == SNAPSHOT_STATE(UNDOING)
                                                   : snapshot->source != 0;
        if (replaces && snapshot_is_mounted_by(snapshot, p)) {
            return true;
        }
    }
    return false;
}

static bool is_undoing(const Fly__V1__AppRollout *rollout, const char *volume)
{
    for (size_t i = 0; i < rollout->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = rollout->snapshots[i];
        if (snapshot->state == SNAPSHOT_STATE(UNDOING) &&
            app_names_include(snapshot->volumes, snapshot->n_volumes, volume)) {
            return true;
        }
    }
    return false;
}

bool snapshots_undo_all_of(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    bool any = false;

    for (size_t i = 0; i < p->n_volumes; i++) {
        const bool undoing = is_undoing(app->rollout, p->volumes[i]);
        if (!undoing && snapshots_is_writer(p, p->volumes[i])) {
            return false;
        }
        any = any || undoing;
    }
    return any;
}
