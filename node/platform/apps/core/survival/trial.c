#include "node/platform/apps/core/survival/trial.h"

#include <stdio.h>

#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/core/standby/standbys.h"

bool trial_can_run(const struct app_view *v)
{
    return v->host_count <= TRIAL_HOSTS_MAX &&
           v->replica_count <= TRIAL_REPLICAS_MAX - APP_REPLICAS_MAX;
}

bool trial_has_leases(const struct app_view *v)
{
    return v->has_store && v->store != ENTRY_STORE_ENDS;
}

/* --- the cluster without the host --- */

static void begin_draft(struct trial *t, const Fly__V1__App *app)
{
    struct app_draft *d = &t->draft;

    draft_begin(d, app);
    if (app->rollout != NULL) {
        draft_set_rollout(d, NULL);
        draft_drop_orphans(d);
    }
    d->app.stopped = false;
    d->app.unmanaged = false;
    for (size_t i = 0; i < d->current.pb.n_processes; i++) {
        d->current.processes[i].stopped = false;
    }
}

static bool is_gone(const struct trial *t, uint32_t slice)
{
    return view_host(&t->view, slice)->up == NULL;
}

static void end_leases(struct trial *t)
{
    const Fly__V1__App *app = &t->draft.app;
    size_t count = 0;

    for (size_t i = 0; i < app->n_slots && count < APP_REPLICAS_MAX; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        const Fly__V1__AppProcess *p = app_process_of(app, slot->release, slot->digest);
        if (p == NULL || !app_is_leased(app, p) || !is_gone(t, slot->slice)) {
            continue;
        }
        struct ended_replica *ended = &t->ended[count];
        *ended = (struct ended_replica){FLY__V1__APP_REPLICA__INIT, FLY__V1__VM__INIT, ""};
        (void)snprintf(ended->id, sizeof ended->id, "trial%u", (unsigned)count++);
        ended->vm.id = ended->id;
        ended->vm.state = FLY__V1__VM_STATE__VM_STATE_FAILED;
        ended->vm.want = FLY__V1__VM_WANT__VM_WANT_RUN;
        ended->vm.reason = FLY__V1__VM_REASON__VM_REASON_HOST;
        ended->replica.vm = &ended->vm;
        ended->replica.release = slot->release;
        ended->replica.digest = slot->digest;
        ended->replica.slice = slot->slice;
        t->replicas[t->view.replica_count++] = &ended->replica;
    }
}

static void begin_view(struct trial *t, const struct app_view *v, uint32_t lost)
{
    t->lost = lost;
    t->has_quorum = !v->has_store || !v->store_at_risk;
    t->view = *v;
    t->view.hosts = t->hosts;
    t->view.replicas = t->replicas;
    t->view.replica_count = 0;
    t->view.catalog.count = 0; /* the other records do not show the loss */
    for (size_t i = 0; i < v->host_count; i++) {
        struct app_host *host = &t->hosts[i];
        *host = v->hosts[i];
        if (host->slice == lost || host->up == NULL) {
            host->up = NULL;
            host->report = NULL;
            host->is_expected = false;
            host->away_ms = host->away_ms > APP_HEAL_MS ? host->away_ms : APP_HEAL_MS;
        }
    }
    for (size_t i = 0; i < v->replica_count; i++) {
        if (!is_gone(t, v->replicas[i]->slice)) {
            t->replicas[t->view.replica_count++] = v->replicas[i];
        }
    }
    if (trial_has_leases(v)) {
        end_leases(t);
    }
}

static void plan(struct trial *t)
{
    struct app_timers timers = {0};

    if (t->has_quorum) {
        (void)app_plan(&t->draft, &t->view, &timers);
    }
}

void trial_run(struct trial *t, const Fly__V1__App *app, const struct app_view *v, uint32_t lost)
{
    begin_draft(t, app);
    begin_view(t, v, lost);
    for (size_t i = 0; i < app->n_standbys && t->has_quorum && trial_has_leases(v); i++) {
        Fly__V1__AppStandby *entry = &t->draft.standbys[i];
        if (entry->primary == lost &&
            promotion_judge(app, v, app->standbys[i]).obstacle == PROMOTION_CLEAR) {
            promotion_apply(&t->draft, v, entry, view_host(v, entry->standby), "");
        }
    }
    plan(t);
}

/* --- the outcome --- */

/* Whether the host answers, and has a replica of the process that has not failed for good. */
static bool runs(const Fly__V1__App *app, const struct app_view *v, const Fly__V1__AppProcess *p,
                 const struct app_host *host)
{
    uint32_t usable = host->up != NULL ? app_slots(app, p, host->slice, SLOTS_ACTIVE) : 0;

    for (size_t i = 0; usable > 0 && i < v->replica_count; i++) {
        const Fly__V1__AppReplica *r = v->replicas[i];
        if (r->slice == host->slice && app_process_is(p, r->release, r->digest) &&
            app_vm_state(r->vm) == APP_REPLICA_FAILED) {
            usable--;
        }
    }
    return usable > 0 && place_missing_runtime(v, p, host) == NULL;
}

uint32_t trial_find_runner(const Fly__V1__App *app, const struct app_view *v,
                           const Fly__V1__AppProcess *p)
{
    for (size_t i = 0; i < v->host_count; i++) {
        if (runs(app, v, p, &v->hosts[i])) {
            return v->hosts[i].slice;
        }
    }
    return 0;
}

/* A promotion assigns slots without regard to the host, so placement must confirm them. */
static bool can_start(struct trial *t, const Fly__V1__AppProcess *p, Fly__V1__AppSlot *slot)
{
    const Fly__V1__AppSlotState state = slot->state;

    slot->state = FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST; /* it must not count against itself */
    const bool fits = place_fits(&t->draft.app, &t->view, p, view_host(&t->view, slot->slice));
    slot->state = state;
    return fits;
}

/* Counts the process's new slots on a host that can start them. `p` belongs to the draft. */
static uint32_t count_successors(struct trial *t, const Fly__V1__App *app,
                                 const Fly__V1__AppProcess *p, const struct app_host *host)
{
    const uint32_t before = app_slots(app, p, host->slice, SLOTS_ACTIVE);
    const uint32_t after = app_slots(&t->draft.app, p, host->slice, SLOTS_ACTIVE);

    for (size_t i = 0; after > before && i < t->draft.app.n_slots; i++) {
        Fly__V1__AppSlot *slot = &t->draft.slots[i];
        if (slot->slice == host->slice && app_slot_in(slot, SLOTS_ACTIVE) &&
            app_process_is(p, slot->release, slot->digest)) {
            return can_start(t, p, slot) ? after - before : 0;
        }
    }
    return 0;
}

bool trial_has_successor(struct trial *t, const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppProcess *planned = app_process_of(&t->draft.app, p->release, p->digest);

    for (size_t i = 0; i < t->view.host_count; i++) {
        if (count_successors(t, app, planned, &t->hosts[i]) > 0) {
            return true;
        }
    }
    return false;
}

/* --- all apps of the host --- */

static bool fits_on_every_host(const struct app_view *v, const Fly__V1__AppHostReport *lost)
{
    const uint64_t millicores = (uint64_t)lost->cores * MILLICORES - lost->millicores_free;
    const uint64_t memory_bytes = lost->memory_bytes - lost->memory_free_bytes;

    for (size_t i = 0; i < v->host_count; i++) {
        const Fly__V1__AppHostReport *up = v->hosts[i].up;
        if (up != NULL && up != lost &&
            (up->millicores_free < millicores || up->memory_free_bytes < memory_bytes)) {
            return false;
        }
    }
    return true;
}

static void add_capacity(Fly__V1__AppHostReport *host, const Fly__V1__AppProcess *p, int64_t slots)
{
    const int64_t millicores = host->millicores_free + slots * RESERVED_PB(p).millicores;
    const int64_t memory_bytes =
        (int64_t)host->memory_free_bytes + slots * (int64_t)RESERVED_PB(p).memory_bytes;

    host->millicores_free = millicores > 0 ? (uint32_t)millicores : 0;
    host->memory_free_bytes = memory_bytes > 0 ? (uint64_t)memory_bytes : 0;
}

/* Placement subtracts an app's slots from the free capacity, and adds the replicas of the view.
 * Without replicas, the capacity must therefore include the slots. `sign` is 1 or -1. */
static void include_slots(struct trial *t, const Fly__V1__App *app, int64_t sign)
{
    for (size_t i = 0; i < app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = app->slots[i];
        const Fly__V1__AppProcess *p = app_process_of(app, slot->release, slot->digest);
        const struct app_host *host = view_host(&t->view, slot->slice);
        if (p != NULL && host->up != NULL && app_slot_in(slot, SLOTS_RUNNING)) {
            add_capacity(&t->capacity[host - t->hosts], p, sign);
        }
    }
}

/* A run for an app on which no host has reported, with `t->capacity`. Every standby with failover
 * counts as promoted. Returns how many replicas start elsewhere, and takes their capacity. */
static uint32_t run_from_record(struct trial *t, const Fly__V1__App *app, const struct app_view *v,
                                uint32_t lost)
{
    struct app_view hosts_only = *v;
    uint32_t started = 0;

    hosts_only.replica_count = 0;
    hosts_only.report_count = 0;
    begin_draft(t, app);
    begin_view(t, &hosts_only, lost);
    for (size_t i = 0; i < v->host_count; i++) {
        t->hosts[i].up = t->hosts[i].up != NULL ? &t->capacity[i] : NULL;
        t->hosts[i].report = NULL;
    }
    include_slots(t, &t->draft.app, 1);
    for (size_t i = 0; i < app->n_standbys; i++) {
        Fly__V1__AppStandby *entry = &t->draft.standbys[i];
        if (entry->primary == lost && entry->armed) {
            entry_promote(entry, entry->standby);
            standbys_repoint(&t->draft, entry);
        }
    }
    plan(t);
    for (size_t i = 0; i < t->draft.current.pb.n_processes; i++) {
        for (size_t k = 0; k < v->host_count; k++) {
            started += count_successors(t, app, &t->draft.current.processes[i], &t->hosts[k]);
        }
    }
    include_slots(t, &t->draft.app, -1);
    return started;
}

static void reset_capacity(struct trial *t, const struct app_view *v)
{
    for (size_t i = 0; i < v->host_count; i++) {
        if (v->hosts[i].up != NULL) {
            t->capacity[i] = *v->hosts[i].up;
        }
    }
}

static bool runs_on(const Fly__V1__App *app, uint32_t slice)
{
    return app->current != NULL && !app->stopped && app_slots(app, NULL, slice, SLOTS_ACTIVE) > 0;
}

bool trial_is_crowded(struct trial *t, const Fly__V1__App *const *apps, size_t count,
                      const struct app_view *v, uint32_t lost)
{
    const Fly__V1__AppHostReport *up = view_host(v, lost)->up;
    uint64_t together = 0;
    uint64_t alone = 0;

    if (lost == 0 || (up != NULL && fits_on_every_host(v, up))) {
        return false;
    }
    reset_capacity(t, v);
    for (size_t i = 0; i < count; i++) {
        together += runs_on(apps[i], lost) ? run_from_record(t, apps[i], v, lost) : 0;
    }
    for (size_t i = 0; i < count && alone <= together; i++) {
        if (runs_on(apps[i], lost)) {
            reset_capacity(t, v);
            alone += run_from_record(t, apps[i], v, lost);
        }
    }
    return alone > together;
}
