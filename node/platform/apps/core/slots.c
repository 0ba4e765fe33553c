#include "node/platform/apps/core/slots.h"

#include <string.h>

#include "node/platform/apps/core/machine.h"
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/snapshots.h"

#define ACTIVE FLY__V1__APP_SLOT_STATE__APP_SLOT_ACTIVE
#define LEAVING FLY__V1__APP_SLOT_STATE__APP_SLOT_LEAVING
#define LOST FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST

enum { SPARE_LOST_SLOTS = 4 }; /* a replica that moved twice may still run on its first host */

/* One process of a draft. */
struct work {
    struct app_draft *d;
    const Fly__V1__App *app;
    const struct app_view *v;
    const Fly__V1__AppProcess *p;
    int64_t patience_ms;
    bool leased;
};

static bool may_move(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return !app_is_pinned(p) &&
           app_release_of(app, p)->failover != FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
}

int64_t slots_patience_ms(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const bool is_needed = p->web || (app_fails_over(app) && !p->completed);

    return is_needed && may_move(app, p) && !app->stopped && !p->stopped ? APP_HEAL_MS : INT64_MAX;
}

bool slots_are_due(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    /* A service waits once more if its host restarts. */
    return !app_is_kept(app, p) && (!p->waiting || app_slots(app, p, 0, SLOTS_ALL) > 0);
}

/* Whether `old` must end before `next` starts. A service yields to its own successor, but not to
 * another service with which that successor shares the volume too. */
static bool yields_volume(const Fly__V1__App *app, const Fly__V1__AppProcess *old,
                          const Fly__V1__AppProcess *next)
{
    if ((next->takes_files && strcmp(old->name, next->name) == 0) ||
        app_stops_before(app, old, next)) {
        return slots_are_due(app, next);
    }
    if (!app_share_a_volume(old, next) || !slots_are_due(app, next)) {
        return false;
    }
    const Fly__V1__AppProcess *successor = app_process_named(app->rollout->release, old->name);
    return old->service == NULL || successor == NULL || successor == next ||
           !app_share_a_volume(successor, next);
}

bool slots_displaced(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const Fly__V1__AppRollout *rollout = app->rollout;

    if (rollout == NULL || rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_PREPARE ||
        (rollout->phase == FLY__V1__APP_PHASE__APP_PHASE_COMMAND && !rollout->stops_first)) {
        return false;
    }
    if (p->completed || app_is_kept(app, p)) {
        return false;
    }
    const bool makes_way = snapshots_displace(app, p);
    if (makes_way || rollout->undoes) {
        return makes_way;
    }
    for (size_t i = 0; i < rollout->release->n_processes; i++) {
        if (yields_volume(app, p, rollout->release->processes[i])) {
            return true;
        }
    }
    return false;
}

void slots_save_displaced(const struct app_draft *d, struct displaced_slots *out)
{
    out->count = 0;
    for (size_t i = 0; d->app.current != NULL && i < d->current.pb.n_processes; i++) {
        const Fly__V1__AppProcess *p = &d->current.processes[i];
        const bool is_displaced = slots_displaced(&d->app, p);
        for (size_t k = 0; is_displaced && k < d->app.n_slots; k++) {
            const Fly__V1__AppSlot *slot = &d->slots[k];
            if (slot->state == ACTIVE && app_process_is(p, slot->release, slot->digest) &&
                (p->slice == 0 || slot->slice == p->slice)) {
                out->list[out->count++] = (struct displaced_slot){p, slot->slice, slot->held};
            }
        }
    }
}

void slots_restore_displaced(struct app_draft *d, const struct displaced_slots *saved)
{
    for (size_t i = 0; i < saved->count; i++) {
        Fly__V1__AppSlot *slot = draft_add_slot(d, saved->list[i].process, saved->list[i].slice);
        if (slot != NULL) {
            slot->held = saved->list[i].held;
        }
    }
}

static bool is_its(const struct work *w, size_t index)
{
    return app_process_is(w->p, w->d->slots[index].release, w->d->slots[index].digest);
}

static void set_state(const struct work *w, size_t index, Fly__V1__AppSlotState state)
{
    w->d->slots[index].state = state;
    w->d->changed = true;
}

static void note_move(const struct work *w, uint32_t from, uint32_t to, const char *why)
{
    if (w->app->current != NULL && app_release_of(w->app, w->p) == w->app->current) {
        draft_event(w->d, FLY__V1__APP_EVENT_KIND__APP_EVENT_MOVED, w->v->wall_ms, "",
                    "moved a replica of %s from %s to %s, because %s", w->p->name,
                    view_host(w->v, from)->name, view_host(w->v, to)->name, why)
            ->release = w->p->release;
    }
}

/* Gives the slot a successor on another host. A replica with a lease must end first, so its
 * successor gets a slot later. False: no other host takes it. */
static bool move(const struct work *w, size_t index, Fly__V1__AppSlotState state, const char *why)
{
    const uint32_t from = w->d->slots[index].slice;
    const uint32_t to = place_choose(w->app, w->v, w->p, from);

    if (to == 0 || (!w->leased && draft_add_slot(w->d, w->p, to) == NULL)) {
        return false;
    }
    set_state(w, index, w->leased || w->p->stop_first ? LOST : state);
    note_move(w, from, to, why);
    return true;
}

/* --- slots with a lease --- */

/* A VM whose lease has ended, that has no successor yet, and whose slot no other VM fills. */
static const Fly__V1__Vm *given_up(const struct work *w, uint32_t slice)
{
    const Fly__V1__Vm *found = NULL;
    uint32_t others = 0;

    for (size_t i = 0; i < w->v->replica_count; i++) {
        const Fly__V1__AppReplica *r = w->v->replicas[i];
        if (r->slice != slice || !app_process_is(w->p, r->release, r->digest)) {
            continue;
        }
        others += !app_vm_given_up(r->vm);
        found = app_vm_given_up(r->vm) && !app_has_replaced(w->app, r->vm->id) ? r->vm : found;
    }
    return others < app_slots(w->app, w->p, slice, SLOTS_ALL) ? found : NULL;
}

/* False: the slot must stay as it is. */
static bool succeed(const struct work *w, size_t index)
{
    Fly__V1__AppSlot *slot = &w->d->slots[index];
    const uint32_t from = slot->slice;
    const Fly__V1__Vm *vm = given_up(w, from);

    if (vm == NULL) {
        return false;
    }
    const Fly__V1__AppSlotState before = slot->state;
    slot->state = LOST; /* its own host is a candidate too */
    const uint32_t to = place_choose(w->app, w->v, w->p, 0);
    slot->state = before;
    if (to == 0) {
        return false;
    }
    slot->slice = to;
    slot->replaces = vm->id;
    set_state(w, index, ACTIVE);
    note_move(w, from, to, "its lease ended");
    return true;
}

/* Whether the host has proved that the replicas of its lost slots have ended. */
static bool has_vacated(const struct work *w, const struct app_host *host)
{
    return !w->d->changed && host_acts(host, w->app) && !host->report->busy &&
           view_replicas(w->v, w->p, host->slice) <=
               app_slots(w->app, w->p, host->slice, SLOTS_RUNNING);
}

/* --- one slot --- */

/* A host has returned. It gets its replica back if another host has at least two more. */
static bool restore_spread(const struct work *w, size_t index)
{
    const struct app_host *host = view_host(w->v, w->d->slots[index].slice);
    uint32_t most = app_slots(w->app, w->p, host->slice, SLOTS_RUNNING) + 1;
    size_t crowded = w->app->n_slots;

    for (size_t i = 0; i < w->app->n_slots; i++) {
        const Fly__V1__AppSlot *slot = &w->d->slots[i];
        const uint32_t count =
            is_its(w, i) && slot->state == ACTIVE && view_host(w->v, slot->slice)->up != NULL
                ? app_slots(w->app, w->p, slot->slice, SLOTS_ACTIVE)
                : 0;
        if (count > most) {
            most = count;
            crowded = i;
        }
    }
    if (crowded == w->app->n_slots || !place_fits(w->app, w->v, w->p, host)) {
        return false;
    }
    set_state(w, index, ACTIVE);
    w->d->slots[index].held = w->p->stop_first;
    set_state(w, crowded, w->p->stop_first ? LOST : LEAVING);
    note_move(w, w->d->slots[crowded].slice, host->slice, "the latter has returned");
    return true;
}

/* Hosts often return together, so one that is still starting may have the replica to give back. */
static bool awaits_other_host(const struct work *w)
{
    for (size_t i = 0; i < w->v->host_count; i++) {
        const struct app_host *host = &w->v->hosts[i];
        if (host->up == NULL && host->away_ms < APP_HEAL_MS &&
            app_slots(w->app, w->p, host->slice, SLOTS_ACTIVE) > 1) {
            return true;
        }
    }
    return false;
}

/* Whether each active slot has a healthy replica, or one that a user has stopped. */
static bool is_complete(const struct work *w)
{
    uint32_t done = view_healthy_active(w->v, w->app, w->p);

    for (size_t i = 0; i < w->v->replica_count; i++) {
        const Fly__V1__AppReplica *r = w->v->replicas[i];
        const struct app_host *host = view_host(w->v, r->slice);
        done += app_process_is(w->p, r->release, r->digest) &&
                view_state(w->v, r) == APP_REPLICA_STOPPED && !w->d->changed &&
                host_acts(host, w->app) && !host->report->busy;
    }
    return done >= w->p->count;
}

/* The host of a lost slot has returned. Returns whether the slot is no longer needed. */
static bool take_back(const struct work *w, size_t index, const struct app_host *host)
{
    if (restore_spread(w, index)) {
        return false;
    }
    if (view_healthy(w->v, w->p, host->slice) >
            app_slots(w->app, w->p, host->slice, SLOTS_RUNNING) &&
        w->p->web && !w->p->stop_first && !is_complete(w)) {
        set_state(w, index, LEAVING);
        return false;
    }
    return !awaits_other_host(w);
}

static void look_at_lost(const struct work *w, size_t index, const struct app_host *host)
{
    bool ends = host->forgotten;

    if (w->leased) {
        ends = ends || (!succeed(w, index) && has_vacated(w, host));
    } else if (host->up != NULL && !host->up->evacuating) {
        ends = take_back(w, index, host);
    } else {
        ends = ends || app_slots(w->app, w->p, 0, SLOTS_LOST) > w->p->count + SPARE_LOST_SLOTS;
    }
    if (ends) {
        draft_drop_slot(w->d, index);
    }
}

static void look_at_leaving(const struct work *w, size_t index, const struct app_host *host)
{
    const bool serves = view_healthy(w->v, w->p, host->slice) > 0 ||
                        (host->up == NULL && host->away_ms < APP_HEAL_MS);

    if (serves && !is_complete(w)) {
        return;
    }
    if (host->up == NULL || host->up->evacuating) {
        set_state(w, index, LOST); /* so that the host gets a replica again when it returns */
    } else {
        draft_drop_slot(w->d, index);
    }
}

static void look_at_active(const struct work *w, size_t index, const struct app_host *host)
{
    if (app_is_pinned(w->p) || (w->leased && succeed(w, index))) {
        return;
    }
    if (host->forgotten && (may_move(w->app, w->p) || w->patience_ms != INT64_MAX)) {
        draft_drop_slot(w->d, index);
    } else if (host->up == NULL) {
        const bool is_early = w->patience_ms != INT64_MAX && host_is_lost_early(host, w->app, w->v);
        if (!w->leased && !host->is_expected &&
            ((host->away_ms > 0 && host->away_ms >= w->patience_ms) || is_early)) {
            (void)move(w, index, LOST,
                       host->disk_failed ? "its host has a failed disk"
                                         : "its host is unreachable");
        }
    } else if (host->up->evacuating) {
        if (may_move(w->app, w->p) && !w->app->stopped) {
            (void)move(w, index, LEAVING, "its host is shutting down");
        }
    } else if (host_refusal(host, w->p) != NULL &&
               view_replicas(w->v, w->p, host->slice) <
                   app_slots(w->app, w->p, host->slice, SLOTS_RUNNING)) {
        if (move(w, index, LOST, "its host cannot start it") && !w->leased) {
            draft_drop_slot(w->d, index);
        }
    }
}

/* --- the count --- */

/* The higher the value, the less the slot is missed. */
static int64_t dispensability(const struct work *w, const Fly__V1__AppSlot *slot)
{
    const uint32_t count = app_slots(w->app, w->p, slot->slice, SLOTS_ACTIVE);
    const bool away = view_host(w->v, slot->slice)->up == NULL;
    const bool short_of_health = view_healthy(w->v, w->p, slot->slice) < count;

    return (int64_t)away << 33 | (int64_t)short_of_health << 32 | count;
}

static void drop_one(const struct work *w)
{
    size_t worst = 0;
    int64_t most = -1;
    uint32_t scored = 0;

    for (size_t i = w->app->n_slots; i-- > 0;) {
        const Fly__V1__AppSlot *slot = &w->d->slots[i];
        if (is_its(w, i) && slot->state == ACTIVE && slot->slice != scored) {
            const int64_t value = dispensability(w, slot);
            worst = value > most ? i : worst;
            most = value > most ? value : most;
            scored = slot->slice;
        }
    }
    /* The replica of a leased slot counts until its end is proved. */
    if (w->leased) {
        set_state(w, worst, LOST);
    } else {
        draft_drop_slot(w->d, worst);
    }
}

/* Whether the process leaves the room of its missing replicas to a rollout. */
static bool yields(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    return app->rollout != NULL && app->rollout->in_place && !app->rollout->undoes &&
           app->rollout->phase != FLY__V1__APP_PHASE__APP_PHASE_PREPARE &&
           app_release_of(app, p) == app->current && !app_is_kept(app, p);
}

static struct work work_of(struct app_draft *d, const struct app_view *v,
                           const Fly__V1__AppProcess *p, int64_t patience_ms)
{
    return (struct work){.d = d,
                         .app = &d->app,
                         .v = v,
                         .p = p,
                         .patience_ms = patience_ms,
                         .leased = app_is_leased(&d->app, p)};
}

bool slots_repair(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p,
                  int64_t patience_ms)
{
    const struct work w = work_of(d, v, p, patience_ms);

    while (app_slots(w.app, p, 0, SLOTS_ACTIVE) > p->count) {
        drop_one(&w);
    }
    for (size_t i = d->app.n_slots; i-- > 0;) {
        if (!is_its(&w, i)) {
            continue;
        }
        const struct app_host *host = view_host(v, d->slots[i].slice);
        if (d->slots[i].state == ACTIVE) {
            look_at_active(&w, i, host);
        } else if (d->slots[i].state == LEAVING) {
            look_at_leaving(&w, i, host);
        } else {
            look_at_lost(&w, i, host);
        }
    }
    while (app_slots(w.app, p, 0, SLOTS_ACTIVE) > p->count) {
        drop_one(&w);
    }
    while (!yields(w.app, p) &&
           app_slots(w.app, p, 0, w.leased ? SLOTS_ALL : SLOTS_ACTIVE) < p->count) {
        /* A volume fixes the host, even one that cannot start the replica now. */
        const bool returns = p->slice != 0 && app_release_of(w.app, p) == d->app.current;
        const uint32_t slice = returns ? p->slice : place_choose(w.app, v, p, 0);
        if (slice == 0 || draft_add_slot(d, p, slice) == NULL) {
            return false;
        }
        p->slice = app_is_pinned(p) ? slice : 0;
    }
    return true;
}

bool slots_vacate(struct app_draft *d, const struct app_view *v, const Fly__V1__AppProcess *p,
                  uint32_t slice)
{
    const struct work w = work_of(d, v, p, 0);
    const bool stays =
        app_is_pinned(p) || (p->machine[0] != '\0' && machine_allows(p, view_host(v, slice)));

    for (size_t i = d->app.n_slots; i-- > 0 && !stays;) {
        if (is_its(&w, i) && d->slots[i].slice == slice && d->slots[i].state == ACTIVE &&
            !move(&w, i, LEAVING, "its host is being drained")) {
            return false;
        }
    }
    return true;
}

/* --- keepers --- */

static bool may_keep(const Fly__V1__App *app, const struct app_host *host)
{
    return host->up != NULL && !host->up->evacuating && !app_is_keeper(app, host->slice) &&
           (app_target(app) == NULL ||
            place_region_rank(app_target(app)->region, host->up->region) != PLACE_NO_REGION);
}

/* Prefers a host that has the release already. 0: there is no further host. */
static uint32_t next_keeper(const Fly__V1__App *app, const struct app_view *v)
{
    uint32_t found = 0;

    for (size_t i = 0; i < v->host_count; i++) {
        const struct app_host *host = &v->hosts[i];
        if (may_keep(app, host) && app_slots(app, NULL, host->slice, SLOTS_ACTIVE) > 0) {
            return host->slice;
        }
        found = found == 0 && may_keep(app, host) ? host->slice : found;
    }
    return found;
}

void slots_choose_keepers(struct app_draft *d, const struct app_view *v)
{
    for (size_t i = 0; i < APP_KEEPERS && i <= d->app.n_keepers; i++) {
        const struct app_host *host = i < d->app.n_keepers ? view_host(v, d->keepers[i]) : NULL;
        const bool vacant = host == NULL || host->forgotten || host->away_ms >= APP_HEAL_MS;
        const uint32_t slice = vacant ? next_keeper(&d->app, v) : 0;
        if (slice != 0) {
            d->keepers[i] = slice;
            d->app.n_keepers += host == NULL;
            d->changed = true;
        }
    }
}
