#include "node/platform/apps/core/decide/undo.h"

#include <stdio.h>

#include "node/platform/apps/core/decide/writers.h"
#include "node/platform/apps/core/services/services.h"
#include "node/platform/apps/core/snapshots.h"
#include "proto/base/text.h"

#define START FLY__V1__APP_PHASE__APP_PHASE_START

static void set_state(struct app_draft *d, Fly__V1__AppSnapshot *snapshot,
                      Fly__V1__AppSnapshotState state, const char *cause)
{
    snapshot->state = state;
    snapshot->cause = (char *)(uintptr_t)cause;
    d->changed = true;
}

/* What the new release has on the volumes of a snapshot. */
struct users {
    bool moved; /* a standby has taken over, and the snapshot is on the previous host */
    bool placed;
    bool ran;
    bool launches; /* its host may be starting a replica at this moment */
    bool host_bound;
};

static struct users find_users(const Fly__V1__App *app, const struct app_view *v,
                               const Fly__V1__AppSnapshot *snapshot)
{
    struct users users = {.moved = false};

    for (size_t i = 0; i < app->rollout->release->n_processes; i++) {
        const Fly__V1__AppProcess *p = app->rollout->release->processes[i];
        if (snapshot_is_mounted_by(snapshot, p) && !app_is_kept(app, p)) {
            users.moved = users.moved || p->slice != snapshot->slice;
            users.placed = users.placed || p->count > 0;
            users.host_bound = users.host_bound || p->host_bound;
        }
        if (snapshot_precedes(app, snapshot, p)) {
            users.ran = users.ran || writers_has_run(app, v, p);
            users.launches = users.launches || (app_slots(app, p, 0, SLOTS_RUNNING) > 0 &&
                                                host_refusal(view_host(v, p->slice), p) == NULL);
        }
    }
    return users;
}

/* Whether it is useless to wait for the snapshot's host. */
static bool is_out_of_reach(const Fly__V1__App *app, const struct app_view *v,
                            const Fly__V1__AppSnapshot *snapshot)
{
    const struct app_host *host = view_host(v, snapshot->slice);

    return (host->up == NULL && (host->forgotten || host->away_ms >= APP_VOLUME_HOST_MS)) ||
           find_users(app, v, snapshot).moved;
}

/* --- results --- */

static void take_result(struct app_draft *d, const struct app_view *v,
                        Fly__V1__AppSnapshot *snapshot, const Fly__V1__AppSnapshotReport *report)
{
    const bool done = report->result == SNAPSHOT_RESULT(DONE);
    const char *cause = done ? "" : report->cause[0] != '\0' ? report->cause : "its host failed";

    snapshot->time_ms = snapshot->time_ms != 0 ? snapshot->time_ms : v->wall_ms;
    if (!report->undo && report->result == SNAPSHOT_RESULT(ABSENT)) {
        snapshot->rule =
            SNAPSHOT_RULE(WAIVED); /* no replica has ever started, so nothing is at risk */
    }
    if (!report->undo) {
        set_state(d, snapshot, done ? SNAPSHOT_STATE(TAKEN) : SNAPSHOT_STATE(SKIPPED), cause);
    } else if (report->result == SNAPSHOT_RESULT(ABSENT)) {
        set_state(d, snapshot, SNAPSHOT_STATE(SKIPPED), snapshot->cause);
    } else {
        set_state(d, snapshot, done ? SNAPSHOT_STATE(UNDONE) : SNAPSHOT_STATE(TAKEN), cause);
    }
}

/* A rollout does not wait for the host of a process that is scaled to 0. */
static void skip_unreachable(struct app_draft *d, const struct app_view *v,
                             Fly__V1__AppSnapshot *snapshot)
{
    const struct users users = find_users(&d->app, v, snapshot);

    if (users.moved) {
        set_state(d, snapshot, SNAPSHOT_STATE(SKIPPED), "it has moved to another host");
    } else if (!users.placed && view_host(v, snapshot->slice)->up == NULL) {
        set_state(d, snapshot, SNAPSHOT_STATE(SKIPPED), "its host is unreachable");
    }
}

bool undo_take_reports(struct app_draft *d, const struct app_view *v)
{
    bool copies = false;

    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        Fly__V1__AppSnapshot *snapshot = &d->snapshots[i];
        if (!snapshot_is_due(&d->app, snapshot)) {
            continue;
        }
        const Fly__V1__AppReport *all = view_host(v, snapshot->slice)->report;
        const Fly__V1__AppSnapshotReport *report =
            all != NULL ? snapshots_find_report(all->snapshots, all->n_snapshots, snapshot) : NULL;
        if (report != NULL && report->result > SNAPSHOT_RESULT(COPIED)) {
            take_result(d, v, snapshot, report);
        } else if (snapshot->state == SNAPSHOT_STATE(WANTED) && snapshot->source == 0) {
            skip_unreachable(d, v, snapshot);
        }
        copies = copies || (report != NULL && report->result <= SNAPSHOT_RESULT(COPIED));
    }
    return copies;
}

bool undo_is_unfinished(const Fly__V1__App *app)
{
    for (size_t i = 0; i < app->rollout->n_snapshots; i++) {
        if (snapshot_is_due(app, app->rollout->snapshots[i])) {
            return true;
        }
    }
    return false;
}

bool undo_explain_refusal(const Fly__V1__App *app, const struct app_view *v, char *cause,
                          size_t size)
{
    for (size_t i = 0; i < app->rollout->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = app->rollout->snapshots[i];
        const bool refused = snapshot->state == SNAPSHOT_STATE(SKIPPED);
        if (snapshot->source != 0 && (refused || (snapshot->state == SNAPSHOT_STATE(WANTED) &&
                                                  is_out_of_reach(app, v, snapshot)))) {
            (void)snprintf(cause, size, "volume %.63s cannot be restored: %.200s",
                           snapshot->volumes[0],
                           refused ? snapshot->cause : "the host of its snapshot is gone");
            return true;
        }
    }
    return false;
}

bool undo_explain_missing(const Fly__V1__App *app, char *cause, size_t size)
{
    for (size_t i = 0; i < app->rollout->n_snapshots; i++) {
        const Fly__V1__AppSnapshot *snapshot = app->rollout->snapshots[i];
        if (snapshot->source == 0 && snapshot->rule == SNAPSHOT_RULE(REQUIRED) &&
            snapshot->state == SNAPSHOT_STATE(SKIPPED)) {
            (void)snprintf(
                cause, size,
                "the snapshot of volume %.63s has failed: %.120s; --skip-snapshot starts "
                "the new image without one",
                snapshot->volumes[0], snapshot->cause);
            return true;
        }
    }
    return false;
}

/* --- a failure --- */

/* Why no host can tell that a restore loses nothing; NULL: the snapshot's host may know. */
static const char *find_obstacle(const Fly__V1__App *app, const struct app_view *v,
                                 const Fly__V1__AppSnapshot *snapshot, const struct users *users)
{
    if (is_out_of_reach(app, v, snapshot)) {
        return "the host of the snapshot is gone";
    }
    if (app->rollout->command != NULL && snapshot_is_mounted_by(snapshot, app->rollout->command)) {
        return "the release command has run beside the previous release";
    }
    return users->host_bound
               ? "the service uses paths, devices or the network of its host, or shares a network"
               : NULL;
}

/* Returns whether the snapshot's host is asked to restore it. */
static bool decide(struct app_draft *d, const struct app_view *v, Fly__V1__AppSnapshot *snapshot)
{
    const struct users users = find_users(&d->app, v, snapshot);
    const bool touched =
        snapshot->source != 0 ? d->rollout.phase == START : users.ran || users.launches;
    const char *obstacle = find_obstacle(&d->app, v, snapshot, &users);

    if (snapshot->state == SNAPSHOT_STATE(SKIPPED) && !users.ran) {
        snapshot->cause = (char *)(uintptr_t) ""; /* nothing is worth a warning */
    }
    if (snapshot->state == SNAPSHOT_STATE(SKIPPED) || !touched) {
        return false;
    }
    if (obstacle == NULL) { /* the cause is for the case that the snapshot is absent */
        set_state(d, snapshot, SNAPSHOT_STATE(UNDOING), users.ran ? "its host has none" : "");
    } else if (snapshot->state == SNAPSHOT_STATE(TAKEN)) {
        set_state(d, snapshot, SNAPSHOT_STATE(TAKEN), obstacle);
    }
    return obstacle == NULL;
}

/* The processes of the previous release that need none of those volumes start again at once. */
static void stop_new_release(struct app_draft *d)
{
    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        if (!app_is_kept(&d->app, &d->next.processes[i])) {
            draft_drop_slots_of(d, &d->next.processes[i]);
        }
    }
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        if (app_slots(&d->app, p, 0, SLOTS_ACTIVE) == 0 && !p->completed) {
            services_hold(d, p);
        }
    }
}

bool undo_defer_failure(struct app_draft *d, const struct app_view *v, Fly__V1__AppFailure failure,
                        const char *vm, const char *cause)
{
    bool waits = false;

    (void)undo_take_reports(d, v);
    for (size_t i = 0; i < d->rollout.n_snapshots; i++) {
        Fly__V1__AppSnapshot *snapshot = &d->snapshots[i];
        if (!d->rollout.undoes) {
            waits = decide(d, v, snapshot) || waits;
        } else { /* a user cancels, which ends only the wait for an absent host */
            waits = waits || (snapshot->state == SNAPSHOT_STATE(UNDOING) &&
                              view_host(v, snapshot->slice)->up != NULL);
        }
    }
    if (!waits || d->rollout.undoes) {
        return waits;
    }
    if (!app_rollout_has_failed(&d->app)) {
        fly_text_copy(cause, d->failure_cause, sizeof d->failure_cause, FLY_TEXT_LINE);
        d->rollout.failure = failure;
        d->rollout.failed_vm = (char *)(uintptr_t)vm;
        d->rollout.failure_cause = d->failure_cause;
    }
    writers_warn(d, v); /* while the view has the new replicas */
    d->rollout.warning = d->warning;
    d->rollout.writer = (char *)(uintptr_t) "";
    d->rollout.undoes = true;
    stop_new_release(d);
    return true;
}

bool undo_is_awaited(const Fly__V1__App *app, const struct app_view *v,
                     const struct app_timers *timers)
{
    for (size_t i = 0; i < app->rollout->n_snapshots && timers->undoing_ms < UNDO_LIMIT_MS; i++) {
        const Fly__V1__AppSnapshot *snapshot = app->rollout->snapshots[i];
        if (snapshot->state == SNAPSHOT_STATE(UNDOING) && !is_out_of_reach(app, v, snapshot)) {
            return true;
        }
    }
    return false;
}
