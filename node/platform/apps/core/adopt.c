#include "node/platform/apps/core/adopt.h"

#include <string.h>

enum { STABLE_MS = 10000 };

bool app_is_unmanaged(const Fly__V1__App *app)
{
    return app->unmanaged || app->step_id == 0;
}

/* A release with a healthy replica beats one whose rollout was abandoned. */
static uint64_t merit(const struct app_view *v, const Fly__V1__AppRelease *release)
{
    return (uint64_t)(view_healthy(v, release->processes[0], 0) > 0) << 32 | release->number;
}

static const Fly__V1__AppRelease *choose_release(const struct app_view *v)
{
    const Fly__V1__AppRelease *best = NULL;

    for (size_t i = 0; i < v->host_count; i++) {
        const Fly__V1__AppReport *report = v->hosts[i].report;
        for (size_t k = 0; report != NULL && k < report->n_unmanaged; k++) {
            const Fly__V1__AppRelease *one = report->unmanaged[k];
            if (one->n_processes == 1 && one->processes[0]->cores > 0 &&
                (best == NULL || merit(v, one) > merit(v, best))) {
                best = one;
            }
        }
    }
    return best;
}

/* The record knows the release, but perhaps not its replicas. */
static bool is_current(const Fly__V1__App *app, const Fly__V1__AppRelease *release)
{
    const Fly__V1__AppProcess *p = release->processes[0];

    return app->current != NULL && app_process_of(app, p->release, p->digest) != NULL;
}

static void take_slots(struct app_draft *d, const struct app_view *v)
{
    uint32_t total = 0;
    bool all_stopped = true;

    d->app.n_slots = 0;
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->current.processes[i];
        p->count = 0;
        for (size_t k = 0; k < v->replica_count && total < APP_REPLICAS_MAX; k++) {
            const Fly__V1__AppReplica *r = v->replicas[k];
            if (app_process_is(p, r->release, r->digest) && (p->n_volumes == 0 || p->count == 0)) {
                (void)draft_add_slot(d, p, r->slice);
                p->slice = p->n_volumes > 0 ? r->slice : 0;
                p->count++;
                total++;
                all_stopped = all_stopped && r->vm->want == FLY__V1__VM_WANT__VM_WANT_STOP;
            }
        }
    }
    d->app.stopped = all_stopped;
}

void adopt_now(struct app_draft *d, const struct app_view *v)
{
    const Fly__V1__AppRelease *release = choose_release(v);
    Fly__V1__App *app = &d->app;

    if (release == NULL) {
        if (app->current != NULL && v->replica_count == 0 && app->n_slots == 0) {
            app->unmanaged = false; /* it was scaled to 0 */
            d->changed = true;
        } else if (app->current != NULL && v->replica_count == 0) {
            draft_set_current(d, NULL);
            app->stopped = false;
            app->n_slots = app->n_collaborators = app->n_keepers = 0;
            app->follow = NULL;
            draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_DESTROYED, v->wall_ms, "",
                        "destroyed the app, whose replicas were gone");
        }
        return;
    }
    if (!is_current(app, release)) {
        draft_set_current(d, release);
        d->current.pb.adopted = true;
    }
    if (d->current.processes[0].service == NULL) { /* the slots of services are still right */
        take_slots(d, v);
    }
    for (size_t i = 0; i < v->replica_count; i++) {
        const uint32_t number = v->replicas[i]->release;
        app->last_number = number > app->last_number ? number : app->last_number;
    }
    app->n_discarded = 0;
    app->unmanaged = false;
    draft_event(d, FLY__V1__APP_EVENT_KIND__APP_EVENT_ADOPTED, v->wall_ms, "",
                "adopted the running release %u", release->number)
        ->release = release->number;
}

/* Independent of the replicas' order. 0: the app must not be adopted now. */
static uint64_t shape_of(const struct app_view *v)
{
    uint64_t shape = 1;

    for (size_t i = 0; i < v->host_count; i++) {
        const Fly__V1__AppReport *report = v->hosts[i].report;
        /* a replica whose release is not stored could not be replaced */
        if ((v->hosts[i].up == NULL && !v->hosts[i].forgotten) ||
            (report != NULL &&
             (report->busy || (report->n_unmanaged > 0 && report->stored == 0)))) {
            return 0;
        }
    }
    for (size_t i = 0; i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        uint64_t hash = (uint64_t)r->vm->want;
        if (r->release != v->replicas[0]->release || app_vm_state(r->vm) == APP_REPLICA_STOPPING ||
            app_vm_state(r->vm) == APP_REPLICA_STARTING) {
            return 0;
        }
        for (const char *at = r->vm->id; *at != '\0'; at++) {
            hash = hash * 1000003 + (uint8_t)*at;
        }
        shape += 2 * hash;
    }
    return shape;
}

void adopt_when_stable(struct app_draft *d, const struct app_view *v, struct app_timers *timers)
{
    const uint64_t shape = shape_of(v);

    if (shape != timers->shape) {
        timers->shape = shape;
        timers->shape_ms = v->boot_ms;
    }
    if (shape != 0 && v->boot_ms - timers->shape_ms >= STABLE_MS) {
        adopt_now(d, v);
        timers->shape = 0;
    }
}
