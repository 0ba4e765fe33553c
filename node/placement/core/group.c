#include "node/placement/core/group.h"

#include <string.h>

#include "proto/model/placing.h"
#include "proto/model/quota/quota.h"

#define NONE UINT32_MAX

uint32_t group_count(const struct group_wish *wish)
{
    uint32_t total = 0;

    for (uint32_t i = 0; i < wish->part_count; i++) {
        total += wish->counts[i];
    }
    return total;
}

static int by_machine(const void *a, const void *b)
{
    return strcmp(((const struct group_offer *)a)->machine,
                  ((const struct group_offer *)b)->machine);
}

static int by_merit(const void *left, const void *right)
{
    const struct group_offer *a = left;
    const struct group_offer *b = right;

    if (a->part != b->part) {
        return a->part < b->part ? -1 : 1;
    }
    if (a->from_ms != b->from_ms) {
        return a->from_ms < b->from_ms ? -1 : 1;
    }
    return a->rank != b->rank ? (a->rank < b->rank ? -1 : 1) : by_machine(a, b);
}

/* The second sort moves the offers, but any slot can keep the taker of a machine. */
static void arrange(struct group_offer *offers, uint32_t count, group_sort *sort)
{
    sort(offers, count, sizeof *offers, by_machine);
    for (uint32_t i = 0; i < count; i++) {
        offers[i].twin =
            i > 0 && by_machine(&offers[i - 1], &offers[i]) == 0 ? offers[i - 1].twin : i;
        offers[i].taker = NONE;
        offers[i].chosen = false;
    }
    sort(offers, count, sizeof *offers, by_merit);
}

struct matching {
    struct group_offer *offers;
    uint32_t count;
    struct size_limit left;
    bool over_quota;
};

/* Each part on the path takes its offer, and leaves a machine to the part before it. */
static void shift(struct matching *m, uint32_t last, const uint32_t wanted_by[static FLY_PARTS_MAX])
{
    for (uint32_t at = last; at != NONE; at = wanted_by[m->offers[at].part]) {
        uint32_t *taker = &m->offers[m->offers[at].twin].taker;
        if (*taker != NONE) {
            m->offers[*taker].chosen = false;
        }
        *taker = at;
        m->offers[at].chosen = true;
    }
}

/* Finds one more machine for the part, by a search for an augmenting path through the parts. */
static bool add_machine(struct matching *m, uint32_t part)
{
    uint32_t wanted_by[FLY_PARTS_MAX]; /* the offer of another part that wants a machine of this */
    uint32_t queue[FLY_PARTS_MAX] = {part};
    uint32_t reached = UINT32_C(1) << part;

    wanted_by[part] = NONE;
    for (uint32_t next = 0, queued = 1; next < queued; next++) {
        for (uint32_t i = 0; i < m->count; i++) {
            const struct group_offer *o = &m->offers[i];
            const uint32_t taker = m->offers[o->twin].taker;
            if (o->part != queue[next] || o->from_ms != 0) {
                continue;
            }
            if (taker == NONE &&
                size_limit_allows(&m->left, o->cores, o->memory_bytes, &o->devices)) {
                size_limit_spend(&m->left, o->cores, o->memory_bytes, &o->devices);
                shift(m, i, wanted_by);
                return true;
            }
            m->over_quota = m->over_quota || taker == NONE;
            if (taker != NONE && (reached >> m->offers[taker].part & 1) == 0) {
                reached |= UINT32_C(1) << m->offers[taker].part;
                wanted_by[m->offers[taker].part] = i;
                queue[queued++] = m->offers[taker].part;
            }
        }
    }
    return false;
}

struct group_choice group_choose(struct group_offer *offers, uint32_t count,
                                 const struct group_wish *wish, group_sort *sort)
{
    struct matching m = {.offers = offers, .count = count, .left = wish->largest};
    struct group_choice choice = {.is_complete = true};

    arrange(offers, count, sort);
    for (uint32_t part = 0; part < wish->part_count; part++) {
        uint32_t found = 0;
        m.over_quota = false;
        while (found < wish->counts[part] && add_machine(&m, part)) {
            found++;
        }
        if (found < wish->counts[part] && choice.is_complete) {
            choice.is_complete = false;
            choice.lacking_part = part;
            choice.over_quota = m.over_quota;
        }
        choice.found += found;
    }
    return choice;
}

/* A part cannot start before enough of its own machines can. If each part has enough now, they
 * want the same ones, and only a further machine helps. */
int64_t group_next_start(const struct group_offer *offers, uint32_t count,
                         const struct group_wish *wish)
{
    uint32_t seen[FLY_PARTS_MAX] = {0};
    int64_t needed_ms = 0;
    int64_t further_ms = 0;

    for (const struct group_offer *o = offers; o < offers + count; o++) {
        if (++seen[o->part] == wish->counts[o->part] && o->from_ms > needed_ms) {
            needed_ms = o->from_ms;
        }
        if (o->from_ms != 0 && (further_ms == 0 || o->from_ms < further_ms)) {
            further_ms = o->from_ms;
        }
    }
    for (uint32_t part = 0; part < wish->part_count; part++) {
        if (seen[part] < wish->counts[part]) {
            return 0;
        }
    }
    return needed_ms != 0 ? needed_ms : further_ms;
}

bool group_has_machine(const struct group_course *c, uint32_t made)
{
    return made >= c->first && made < c->end;
}

/* A plan that has found nothing is final, unless another try of the request has got further. */
bool group_plans_again(const struct group_course *c, uint32_t made)
{
    return c->plans == 0 || (c->plans < GROUP_PLANS_MAX && (c->end > c->first || made > c->first));
}

void group_planned(struct group_course *c, uint32_t made, const struct group_choice *choice,
                   bool partial)
{
    c->plans++;
    c->first = made;
    c->end = made + (choice->is_complete || partial ? choice->found : 0);
}

bool group_lock_take(struct group_lock *t, uint64_t holder, int64_t now_ms)
{
    if (t->holder != holder && now_ms < t->until_ms) {
        return false;
    }
    *t = (struct group_lock){holder, now_ms + GROUP_LOCK_MS};
    return true;
}

void group_lock_end(struct group_lock *t, uint64_t holder)
{
    t->until_ms = t->holder == holder ? 0 : t->until_ms;
}
