#include "node/platform/apps/core/in_place.h"

#include "proto/model/cause.h"

#define LOST FLY__V1__APP_SLOT_STATE__APP_SLOT_LOST

/* Slots of the current release that count as lost for the moment, and their real states. */
struct taken {
    size_t count;
    uint16_t index[APP_SLOTS_MAX];
    uint8_t state[APP_SLOTS_MAX];
};

/* What it takes to make room on one host. */
struct cost {
    const Fly__V1__AppProcess *down; /* loses its last healthy replica; NULL: none does */
    uint32_t healthy;                /* replicas that stop */
    uint32_t foreign;                /* slots of processes other than the predecessor */
};

struct search {
    struct app_draft *d;
    const struct app_view *v;
    const Fly__V1__AppProcess *p; /* needs the room */
    struct taken *taken;
};

static void give_back(const struct search *s, size_t keep)
{
    while (s->taken->count > keep) {
        const size_t last = --s->taken->count;
        s->d->slots[s->taken->index[last]].state = (Fly__V1__AppSlotState)s->taken->state[last];
    }
}

static void take(const struct search *s, const Fly__V1__AppProcess *old, uint32_t slice)
{
    for (size_t i = s->d->app.n_slots; i-- > 0;) {
        Fly__V1__AppSlot *slot = &s->d->slots[i];
        if (slot->slice == slice && app_slot_in(slot, SLOTS_RUNNING) &&
            app_process_is(old, slot->release, slot->digest)) {
            s->taken->index[s->taken->count] = (uint16_t)i;
            s->taken->state[s->taken->count++] = (uint8_t)slot->state;
            slot->state = LOST;
            return;
        }
    }
}

/* A web process that was renamed is succeeded by the first one with a port. */
static const Fly__V1__AppProcess *successor_of(const struct app_draft *d,
                                               const Fly__V1__AppProcess *old)
{
    const Fly__V1__AppProcess *found = app_process_named(&d->next.pb, old->name);

    for (size_t i = 0; found == NULL && old->web && i < d->next.pb.n_processes; i++) {
        found = d->next.processes[i].web ? &d->next.processes[i] : NULL;
    }
    return found != NULL && found->count > 0 ? found : NULL;
}

static uint32_t healthy_in_slots(const struct search *s, const Fly__V1__AppProcess *old)
{
    uint32_t count = 0;

    for (size_t i = 0; i < s->v->host_count && count < 2; i++) {
        const uint32_t slots = app_slots(&s->d->app, old, s->v->hosts[i].slice, SLOTS_RUNNING);
        const uint32_t healthy = slots > 0 ? view_healthy(s->v, old, s->v->hosts[i].slice) : 0;
        count += healthy < slots ? healthy : slots;
    }
    return count;
}

/* Of taking one slot of the process on the host, which stops its least healthy replica. */
static struct cost cost_of(const struct search *s, const Fly__V1__AppProcess *old, uint32_t slice)
{
    const Fly__V1__App *app = &s->d->app;
    const Fly__V1__AppProcess *successor = successor_of(s->d, old);
    const bool healthy =
        view_healthy(s->v, old, slice) >= app_slots(app, old, slice, SLOTS_RUNNING);
    const bool last = healthy && successor != NULL && !app_share_a_volume(old, successor) &&
                      app_slots(app, successor, 0, SLOTS_ACTIVE) == 0 &&
                      healthy_in_slots(s, old) == 1;

    return (struct cost){.down = last ? old : NULL,
                         .healthy = healthy && successor != NULL,
                         .foreign = successor != NULL && successor != s->p};
}

static bool is_cheaper(struct cost a, struct cost b)
{
    if ((a.down != NULL) != (b.down != NULL)) {
        return a.down == NULL;
    }
    return a.healthy != b.healthy ? a.healthy < b.healthy : a.foreign < b.foreign;
}

/* Takes the cheapest slots on the host until the replica fits. False: it does not fit even so. */
static bool clear_host(const struct search *s, const struct app_host *host, struct cost *sum)
{
    const Fly__V1__App *app = &s->d->app;

    *sum = (struct cost){.down = NULL};
    while (!place_fits(app, s->v, s->p, host)) {
        const Fly__V1__AppProcess *cheapest = NULL;
        struct cost least = {.down = NULL};
        for (size_t i = 0; host->up != NULL && i < app->current->n_processes; i++) {
            const Fly__V1__AppProcess *old = app->current->processes[i];
            if (app_slots(app, old, host->slice, SLOTS_RUNNING) > 0 && !app_is_kept(app, old)) {
                const struct cost cost = cost_of(s, old, host->slice);
                if (cheapest == NULL || is_cheaper(cost, least)) {
                    cheapest = old;
                    least = cost;
                }
            }
        }
        if (cheapest == NULL) {
            return false;
        }
        take(s, cheapest, host->slice);
        sum->down = sum->down != NULL ? sum->down : least.down;
        sum->healthy += least.healthy;
        sum->foreign += least.foreign;
    }
    return true;
}

/* Explains the shortage that remains once the current release has stopped. */
static bool refuse_capacity(const struct search *s, struct app_refusal *refusal)
{
    const size_t before = s->taken->count;

    for (size_t i = 0; i < s->v->host_count; i++) {
        struct cost ignored;
        (void)clear_host(s, &s->v->hosts[i], &ignored);
    }
    (void)place_explain(&s->d->app, s->v, s->p, refusal);
    give_back(s, before);
    return false;
}

/* Adds the slots that it takes to s->taken. */
static bool make_room(const struct search *s, Fly__V1__AppProcess *p, struct app_refusal *refusal)
{
    const size_t before = s->taken->count;
    const struct app_host *best = NULL;
    struct cost least = {.down = NULL};

    for (size_t i = 0; i < s->v->host_count; i++) {
        struct cost cost;
        if (clear_host(s, &s->v->hosts[i], &cost) && (best == NULL || is_cheaper(cost, least))) {
            best = &s->v->hosts[i];
            least = cost;
        }
        give_back(s, before);
    }
    if (best == NULL || s->d->app.n_slots == APP_SLOTS_MAX) {
        return refuse_capacity(s, refusal);
    }
    if (least.down != NULL && !s->d->rollout.allow_downtime) {
        (void)app_refuse(refusal, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL,
                         "repeat the command with --allow-downtime, or free capacity first",
                         "the cluster has no spare capacity, so this change needs downtime: the "
                         "last replica of %s must stop first (--allow-downtime permits that)",
                         least.down->name);
        refusal->cause = CAUSE(NEEDS_DOWNTIME);
        refusal->advice = (struct setting_advice){"free capacity first, or repeat the change with",
                                                  "allow-downtime", ""};
        return false;
    }
    (void)clear_host(s, best, &least);
    (void)draft_add_slot(s->d, p, best->slice);
    p->slice = app_is_pinned(p) ? best->slice : 0;
    return true;
}

uint32_t in_place_slots(const Fly__V1__App *app, const Fly__V1__AppProcess *p)
{
    const uint32_t slots = app_slots(app, p, 0, app_is_leased(app, p) ? SLOTS_ALL : SLOTS_ACTIVE);

    return slots < p->count ? slots : p->count;
}

/* Each process gets its first new replica early, so that its last old one becomes dispensable. */
Fly__V1__AppProcess *in_place_next(struct app_draft *d)
{
    Fly__V1__AppProcess *next = NULL;

    for (size_t i = 0; i < d->next.pb.n_processes; i++) {
        Fly__V1__AppProcess *p = &d->next.processes[i];
        const uint32_t slots = in_place_slots(&d->app, p);
        if (p->waiting || app_is_kept(&d->app, p)) {
            continue;
        }
        if (slots == 0 && p->count > 0) {
            return p;
        }
        next = next == NULL && slots < p->count ? p : next;
    }
    return next;
}

bool in_place_make_room(struct app_draft *d, const struct app_view *v, Fly__V1__AppProcess *p,
                        struct app_refusal *refusal)
{
    struct taken taken = {.count = 0};
    const struct search s = {.d = d, .v = v, .p = p, .taken = &taken};
    bool dropped[APP_SLOTS_MAX] = {false};

    if (!make_room(&s, p, refusal)) {
        return false;
    }
    for (size_t i = 0; i < taken.count; i++) {
        const Fly__V1__AppSlot *slot = &d->slots[taken.index[i]];
        /* A replica with a lease counts until its host has proved its end. */
        dropped[taken.index[i]] =
            !app_is_leased(&d->app, app_process_of(&d->app, slot->release, slot->digest));
    }
    for (size_t i = d->app.n_slots; i-- > 0;) {
        if (dropped[i]) {
            draft_drop_slot(d, i);
        }
    }
    return true;
}

bool in_place_try(struct app_draft *d, const struct app_view *v, struct app_refusal *refusal)
{
    struct taken taken = {.count = 0};
    struct search s = {.d = d, .v = v, .taken = &taken};
    bool fits = true;

    for (Fly__V1__AppProcess *p = in_place_next(d); fits && p != NULL; p = in_place_next(d)) {
        s.p = p;
        fits = make_room(&s, p, refusal);
    }
    give_back(&s, 0);
    return fits;
}
