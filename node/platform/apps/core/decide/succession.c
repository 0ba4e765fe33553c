#include "node/platform/apps/core/decide/succession.h"

#include <string.h>

#include "proto/model/failover.h"

/* A standby reports the replicas of an absent host, but knows when they end only from a lease. It
 * never gives up a replica that was already stopping, so the lease also limits the wait. */
static bool is_known_to_run(const struct app_view *v, const Fly__V1__AppReplica *r)
{
    const struct app_host *host = view_host(v, r->slice);
    const int64_t lease_ms = (int64_t)failover_seconds(r->vm->labels) * 1000;

    return !app_vm_exited(r->vm) && !host->forgotten &&
           (host->up != NULL || (lease_ms != 0 && host->away_ms < lease_ms + APP_HEAL_MS));
}

static bool precedes(const Fly__V1__App *app, const struct app_view *v,
                     const Fly__V1__AppReplica *r, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *its = app_process_of(app, r->release, r->digest);

    if (its == NULL) { /* the record no longer says which process this was */
        return true;
    }
    if (app_process_is(p, r->release, r->digest)) {
        return view_replicas(v, p, r->slice) + app_held_slots(app, p, r->slice) >
               app_slots(app, p, r->slice, SLOTS_RUNNING);
    }
    return strcmp(its->name, p->name) == 0 || app_stops_before(app, its, p) ||
           app_stops_before(app, p, its);
}

const Fly__V1__AppReplica *succession_awaited(const Fly__V1__App *app, const struct app_view *v,
                                              const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->replica_count; i++) {
        if (is_known_to_run(v, v->replicas[i]) && precedes(app, v, v->replicas[i], p)) {
            return v->replicas[i];
        }
    }
    return NULL;
}

/* A host that is silent, or still acts on an earlier record, may have an unreported replica. */
static bool all_have_reported(const Fly__V1__App *app, const struct app_view *v)
{
    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        const bool is_lost = host->up == NULL && (host->forgotten || host->away_ms >= APP_HEAL_MS);
        if (!is_lost && (!host_acts(host, app) || host->report->busy)) {
            return false;
        }
    }
    return true;
}

static void release(struct app_draft *d, const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < d->app.n_slots; i++) {
        if (app_process_is(p, d->slots[i].release, d->slots[i].digest)) {
            d->slots[i].held = false;
            d->changed = true;
        }
    }
}

void succession_step(struct app_draft *d, const struct app_view *v, struct app_timers *timers)
{
    const Fly__V1__App *app = &d->app;
    const Fly__V1__AppProcess *previous = NULL;
    const bool doubted = timers->doubted_step == app->step_id;
    const bool may_release =
        all_have_reported(app, v) || (doubted && v->boot_ms - timers->doubt_ms >= APP_HEAL_MS);

    timers->doubt_ms = doubted ? timers->doubt_ms : v->boot_ms;
    timers->doubted_step = 0;
    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = &d->slots[i];
        const Fly__V1__AppProcess *p =
            slot->held ? app_process_of(app, slot->release, slot->digest) : NULL;
        const bool is_due = p != NULL && p != previous && succession_awaited(app, v, p) == NULL;
        previous = p;
        if (is_due && may_release) {
            release(d, p);
        } else if (is_due) {
            timers->doubted_step = app->step_id;
        }
    }
}

bool succession_allows_rollout(const Fly__V1__App *app, const struct app_view *v,
                               struct app_refusal *refusal)
{
    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        const struct app_host *host = view_host(v, slot->slice);
        if (host->up != NULL || host->forgotten || slot->held ||
            !app_slot_in(slot, SLOTS_RUNNING)) {
            continue;
        }
        const Fly__V1__AppProcess *old = app_process_of(app, slot->release, slot->digest);
        if (old != NULL && !app_is_pinned(old) && !old->completed &&
            app_stops_for_rollout(app, old)) {
            return app_refuse(
                refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE,
                "wait for the host; if it is switched off, `flyrpc start APP` moves the replica",
                "%s must stop first, but its host %s %s", old->name, host->name,
                host_absence(host));
        }
    }
    return true;
}
