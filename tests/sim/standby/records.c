/* records - models membership, the spread of the record, its coordinator and its user. */
#include "tests/sim/standby/world.h"

enum { SUSPECT_MS = 2000 };

struct gathering {
    Fly__V1__StandbyReport reports[HOSTS_MAX];
    struct entry_witness witnesses[HOSTS_MAX];
    struct entry_view view;
    struct record draft;
};

static bool is_away(const struct world *w, const struct host *h, uint32_t slice)
{
    return w->now_ms - h->seen_ms[slice - 1] > SUSPECT_MS;
}

static bool coordinates(const struct world *w, const struct host *h)
{
    for (uint32_t slice = 1; slice < h->slice; slice++) {
        if (!is_away(w, h, slice)) {
            return false;
        }
    }
    return h->node_runs && (!w->quorum || has_quorum(w, h));
}

static void gather(struct world *w, struct host *h, struct gathering *g)
{
    if (w->quorum) {
        take_record(h, &w->stored);
    }
    for (size_t i = 0; i < w->count; i++) {
        if (reaches(w, h, &w->hosts[i])) {
            take_record(h, &w->hosts[i].disk.record);
        }
    }
    g->draft = h->disk.record;
    g->view = (struct entry_view){.witnesses = g->witnesses,
                                  .primary_away = is_away(w, h, g->draft.entry.primary),
                                  .random = random_id(w)};
    for (size_t i = 0; i < w->count; i++) {
        struct host *other = &w->hosts[i];
        if (reaches(w, h, other)) {
            const struct duty_facts facts = facts_of(w, other);
            fly__v1__standby_report__init(&g->reports[i]);
            duty_report(&other->node.duty, &facts, &g->reports[i]);
            g->reports[i].failure = "the standby is unreachable";
            g->witnesses[g->view.count++] =
                (struct entry_witness){.slice = other->slice,
                                       .current = other->disk.record.id == g->draft.id,
                                       .report = &g->reports[i]};
        }
    }
}

/* Without etcd the live peers store a version first. With it, they may learn of it late. */
static void commit(struct world *w, struct host *h, struct record *record, bool by_user)
{
    record->revision += by_user;
    record->step = by_user ? 0 : record->step + 1;
    record->id = random_id(w);
    w->stored = *record;
    for (size_t i = 0; i < w->count; i++) {
        if (&w->hosts[i] == h ||
            (reaches(w, h, &w->hosts[i]) && (!w->quorum || fly_rng_chance(&w->rng, 800)))) {
            take_record(&w->hosts[i], record);
        }
    }
}

/* The swap fails unless the primary has the stored version. */
static void withdraw(struct world *w, struct host *h)
{
    const struct duty_facts facts = facts_of(w, h);
    const enum withdrawal withdrawal = withdrawal_next(&h->node.duty, &facts);
    struct record draft = h->disk.record;

    if (withdrawal != WITHDRAW_NOTHING && has_quorum(w, h) && draft.id == w->stored.id) {
        entry_withdraw(&draft.entry, withdrawal);
        commit(w, h, &draft, false);
    }
}

void records_turn(struct world *w)
{
    struct gathering g;

    for (size_t i = 0; i < w->count; i++) {
        struct host *h = &w->hosts[i];
        for (size_t k = 0; k < w->count; k++) {
            if (reaches(w, h, &w->hosts[k]) || !h->node_runs) {
                h->seen_ms[k] = w->now_ms;
            }
            if (reaches(w, h, &w->hosts[k]) && fly_rng_chance(&w->rng, 50)) {
                take_record(h, &w->hosts[k].disk.record);
            }
        }
        if (h->node_runs) {
            withdraw(w, h);
        }
        if (!coordinates(w, h) || !fly_rng_chance(&w->rng, 300)) {
            continue;
        }
        gather(w, h, &g);
        const enum entry_change change = entry_plan(&g.draft.entry, &g.view);
        if (change != ENTRY_UNCHANGED) {
            commit(w, h, &g.draft, false);
        }
        w->counts->failovers += change == ENTRY_PROMOTED;
        w->counts->abandoned += change == ENTRY_MOVE_FAILED;
    }
}

/* --- the user, with the rules of node/platform/apps/core/decide/change_standby.c --- */

static bool promote(struct world *w, struct gathering *g, const struct host *to)
{
    Fly__V1__AppStandby *e = &g->draft.entry;
    const Fly__V1__StandbyReport *report = &g->reports[to->slice - 1];

    if (!entry_can_promote(e, report) ||
        (e->armed && (e->fence == 0 || report->fence != e->fence))) {
        return false;
    }
    for (size_t i = 0; i < w->count && !e->armed; i++) {
        struct host *h = &w->hosts[i];
        h->machine.excused = h->machine.excused || (h != to && h->powered);
    }
    entry_promote(e, to->slice);
    w->counts->promotions++;
    return true;
}

static bool configure(struct world *w, Fly__V1__AppStandby *e, const struct host *to)
{
    const uint64_t choice = fly_rng_below(&w->rng, 10);
    const uint32_t failover_s = w->quorum && choice < 4 ? (uint32_t)(10 + 5 * (choice % 2)) : 0;

    if (e->move != 0) {
        entry_end_move(e, "cancelled");
    } else if (choice == 9) {
        entry_turn_off(e);
    } else if (choice >= 5) {
        entry_pair(e, to->slice, random_id(w));
        e->move = random_id(w);
    } else {
        entry_pair(e, to->slice, random_id(w));
        e->interval_ms = 2000;
        e->armed = e->armed && failover_s == e->failover_s;
        e->failover_s = failover_s;
        e->fence = 0;
        entry_set_sync(e, w->wants_sync && failover_s != 0 && choice != 0);
    }
    return true;
}

/* The user does not contradict a change that they made on the other side of a partition. */
void user_turn(struct world *w)
{
    struct host *h = &w->hosts[fly_rng_below(&w->rng, w->count)];
    const struct host *to = &w->hosts[fly_rng_below(&w->rng, w->count)];
    struct gathering g;

    if (!coordinates(w, h) || !reaches(w, h, to)) {
        return;
    }
    gather(w, h, &g);
    Fly__V1__AppStandby *e = &g.draft.entry;
    for (size_t i = 0; i < w->count; i++) {
        if (w->hosts[i].disk.record.revision > g.draft.revision) {
            return;
        }
    }
    if (to->slice != e->primary &&
        (reaches(w, h, host_of(w, e->primary)) ? configure(w, e, to) : promote(w, &g, to))) {
        commit(w, h, &g.draft, true);
    }
}
