/*
 * turns - decides which places have their turn (line.h).
 *
 * Each place keeps its machines as a set of bits, and a claimed machine is not examined again. One
 * decision therefore visits most machines once, however many places want them.
 */
#include <string.h>

#include "node/line/core/line.h"

/* --- sets of machines --- */

static bool has(const uint64_t *set, size_t i)
{
    return (set[i / 64] >> i % 64 & 1) != 0;
}

static void add(uint64_t *set, size_t i)
{
    set[i / 64] |= UINT64_C(1) << i % 64;
}

/* `except` may be NULL. */
static size_t next_wanted(const struct line_place *p, const uint64_t *except, size_t from)
{
    for (size_t w = from / 64 > p->first_word ? from / 64 : p->first_word; w < p->end_word; w++) {
        const uint64_t bits = p->wanted[w] & (except != NULL ? ~except[w] : UINT64_MAX) &
                              (w == from / 64 ? UINT64_MAX << from % 64 : UINT64_MAX);
        if (bits != 0) {
            return 64 * w + (size_t)__builtin_ctzll(bits);
        }
    }
    return SIZE_MAX;
}

#define EACH_WANTED(i, p, except)                                                                  \
    for (size_t i = next_wanted(p, except, 0); (i) != SIZE_MAX;                                    \
         (i) = next_wanted(p, except, (i) + 1))

size_t line_next_wanted(const struct line_place *p, size_t from)
{
    return next_wanted(p, NULL, from);
}

static bool wants_any_of(const struct line_place *p, const uint64_t *set)
{
    for (size_t w = p->first_word; w < p->end_word; w++) {
        if ((p->wanted[w] & set[w]) != 0) {
            return true;
        }
    }
    return false;
}

static bool compete(const struct line_place *a, const struct line_place *b)
{
    return a->first_word < b->end_word && b->first_word < a->end_word && wants_any_of(a, b->wanted);
}

/* --- what a place wants --- */

/* Most waiters want the same as another one, whose set saves a pass over all machines. */
static bool copy_wanted(const struct line *l, const struct line_view *view, struct line_place *p)
{
    for (const struct line_place *q = line_next(l, NULL); q != NULL; q = line_next(l, q)) {
        if (q->layout == view->layout && q->ticket.demand == p->ticket.demand &&
            memcmp((const uint8_t *)&q->demand, (const uint8_t *)&p->demand, sizeof p->demand) ==
                0) {
            memcpy(p->wanted, q->wanted, line_set_words(view->count) * sizeof *p->wanted);
            p->wanted_count = q->wanted_count;
            p->capacity = q->capacity;
            p->open_capacity = q->open_capacity;
            p->first_word = q->first_word;
            p->end_word = q->end_word;
            return true;
        }
    }
    return false;
}

static uint64_t capacity_in_open_region(const struct line_demand *d, struct line_machine m)
{
    m.region_open = true;
    return demand_capacity(d, &m);
}

static void find_wanted(const struct line_view *view, struct line_place *p)
{
    memset(p->wanted, 0, line_set_words(view->count) * sizeof *p->wanted);
    p->wanted_count = 0;
    p->capacity = p->open_capacity = 0;
    p->first_word = p->end_word = 0;
    for (size_t i = 0; i < view->count; i++) {
        const uint64_t capacity = demand_capacity(&p->demand, &view->machines[i]);
        if (capacity > 0) {
            add(p->wanted, i);
            p->first_word = p->wanted_count++ == 0 ? i / 64 : p->first_word;
            p->end_word = i / 64 + 1;
            p->capacity += capacity;
            p->open_capacity += view->machines[i].closed ? 0 : capacity;
        } else if (!view->machines[i].region_open) {
            p->capacity += capacity_in_open_region(&p->demand, view->machines[i]);
        }
    }
}

static void update_wanted(const struct line *l, const struct line_view *view, struct line_place *p)
{
    if (p->layout != view->layout && !copy_wanted(l, view, p)) {
        find_wanted(view, p);
    }
    p->layout = view->layout;
}

/* --- room --- */

/* A hash of the room that the place has, whoever claims it; 0: its VMs do not fit. */
static uint64_t hash_room(const struct line_view *view, const struct line_place *p)
{
    uint64_t sum = 0;
    uint64_t hash = 0;

    EACH_WANTED(i, p, NULL)
    {
        const uint64_t fits = demand_fits(&p->demand, &view->machines[i]);
        if (fits > 0) {
            sum += fits;
            hash = (hash ^ (i + 1)) * UINT64_C(0x100000001b3) +
                   view->machines[i].machine.memory_free_bytes;
        }
    }
    return sum >= demand_needs(&p->demand) ? hash | 1 : 0;
}

static bool fits_unclaimed(const struct line_view *view, const struct line_place *p)
{
    uint64_t sum = 0;

    EACH_WANTED(i, p, view->claimed)
    {
        sum += demand_fits(&p->demand, &view->machines[i]);
        if (sum >= demand_needs(&p->demand)) {
            return true;
        }
    }
    return false;
}

static bool could_take_claimed(const struct line_view *view, const struct line_place *p)
{
    EACH_WANTED(i, p, NULL)
    {
        if (has(view->claimed, i) && demand_fits(&p->demand, &view->machines[i]) > 0) {
            return true;
        }
    }
    return false;
}

/* Names the best unclaimed machines with room. False: those do not take enough VMs. */
static bool choose_candidates(const struct line_view *view, struct line_place *p)
{
    uint64_t preferences[REGION_LIST_MAX] = {0};
    uint32_t count = 0;
    uint64_t sum = 0;

    EACH_WANTED(i, p, view->claimed)
    {
        if (demand_fits(&p->demand, &view->machines[i]) == 0) {
            continue;
        }
        const uint64_t preference = demand_preference(&p->demand, &view->machines[i]);
        if (count == REGION_LIST_MAX && preference <= preferences[count - 1]) {
            continue;
        }
        uint32_t at = count < REGION_LIST_MAX ? count++ : count - 1;
        for (; at > 0 && preferences[at - 1] < preference; at--) {
            preferences[at] = preferences[at - 1];
            p->candidates[at] = p->candidates[at - 1];
        }
        preferences[at] = preference;
        p->candidates[at] = (uint32_t)i;
    }
    for (uint32_t i = 0; i < count; i++) {
        sum += demand_fits(&p->demand, &view->machines[p->candidates[i]]);
    }
    p->candidate_count = sum >= demand_needs(&p->demand) ? count : 0;
    return p->candidate_count > 0;
}

/* Whether its launch would succeed and overtake nobody. */
static bool may_launch(const struct line_view *view, struct line_place *p)
{
    if (!wants_any_of(p, view->claimed)) {
        return fits_unclaimed(view, p);
    }
    return (demand_takes_candidates(&p->demand) && choose_candidates(view, p)) ||
           (fits_unclaimed(view, p) && !could_take_claimed(view, p));
}

/* --- decisions --- */

static void decide_again_at(struct line *l, int64_t due_ms)
{
    l->due_ms = due_ms < l->due_ms ? due_ms : l->due_ms;
}

/* Draws the consequences of the place's earlier turns. Returns when it may have the next one. */
static int64_t review_turns(const struct line_view *view, struct line_place *p, int64_t now_ms)
{
    p->unused_ms += p->offered_ms != LINE_NEVER ? now_ms - p->offered_ms : 0;
    p->offered_ms = LINE_NEVER;
    p->yields = false;
    if (p->unused_ms == 0 && p->refusals == 0) {
        return now_ms;
    }
    const uint64_t room = hash_room(view, p);
    if (room == 0) { /* that explains the refusals: another launch was faster */
        p->unused_ms = 0;
        p->refusals = 0;
        return now_ms;
    }
    if (p->unused_ms > 0) {
        p->yields = p->unused_ms >= LINE_TURN_MS;
        return now_ms;
    }
    if (p->refusals < LINE_REFUSALS_MAX) {
        return p->refused_ms + LINE_RETRY_MS;
    }
    p->refused_room = p->refused_room != 0 ? p->refused_room : room;
    const int64_t next_ms =
        p->refused_ms + (room != p->refused_room ? LINE_DOUBT_MS : LINE_REST_MS);
    p->yields = now_ms < next_ms;
    return next_ms;
}

static void claim(const struct line_view *view, const struct line_place *p)
{
    const bool can_fit = p->open_capacity >= demand_needs(&p->demand);

    if (can_fit && !p->yields) {
        for (size_t w = p->first_word; w < p->end_word; w++) {
            view->claimed[w] |= p->wanted[w];
        }
        return;
    }
    /* A closed machine stays claimed, because others may learn sooner that it has opened. */
    EACH_WANTED(i, p, view->claimed)
    {
        const struct line_machine *m = &view->machines[i];
        if (can_fit ? demand_fits(&p->demand, m) == 0 : m->closed) {
            add(view->claimed, i);
        }
    }
}

void line_decide(struct line *l, const struct line_view *view, int64_t now_ms)
{
    const bool quiet = now_ms < l->quiet_until_ms;

    l->due_ms = quiet && l->count > 0 ? l->quiet_until_ms : LINE_NEVER;
    memset(view->claimed, 0, line_set_words(view->count) * sizeof *view->claimed);
    for (struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        update_wanted(l, view, p);
        const int64_t next_ms = review_turns(view, p, now_ms);
        p->candidate_count = 0;
        p->turn = !quiet && next_ms <= now_ms && may_launch(view, p);
        if (next_ms > now_ms) {
            decide_again_at(l, next_ms);
        }
        if (p->turn) {
            p->offered_ms = now_ms;
            decide_again_at(l, p->yields ? LINE_NEVER : now_ms + LINE_TURN_MS - p->unused_ms);
        }
        claim(view, p);
    }
}

uint32_t line_position(const struct line *l, const struct line_place *p)
{
    uint32_t position = 1;

    for (const struct line_place *q = line_next(l, NULL); q != NULL && q != p;
         q = line_next(l, q)) {
        position += compete(q, p);
    }
    return position;
}

bool line_look(const struct line *l, const struct line_view *view, struct line_place *p,
               int64_t now_ms)
{
    update_wanted(l, view, p);
    if (now_ms < l->quiet_until_ms) {
        return true;
    }
    p->turn = !wants_any_of(p, view->claimed) || may_launch(view, p);
    for (const struct line_place *q = line_next(l, NULL); q != NULL && !p->turn;
         q = line_next(l, q)) {
        if (q->turn && !q->yields && compete(q, p)) {
            return true;
        }
    }
    return false;
}
