/*
 * view - lays out the working memory, and finds the machines that a place wants.
 *
 * That set ignores bookings, cordons and VMs, so only a new layout changes it.
 */
#include <string.h>

#include "node/line/core/decision.h"
#include "node/line/core/room.h"
#include "proto/base/check.h"

enum { SHAPES_KEPT = 32, STEPS_OF_MACHINE = 4, STEPS_SPARE = 65536 };

/* A demand without its times. Most requests have the shape of an earlier one, whose set saves a
 * pass over all machines. */
struct shape {
    struct line_demand demand;
    uint64_t layout; /* 0: the entry is empty */
    uint64_t last_use;
    uint64_t capacity;
    uint64_t capacity_elsewhere; /* in regions that `any` does not include at present */
};

struct shapes {
    uint64_t uses;
    struct shape all[SHAPES_KEPT];
};

static size_t count_steps(size_t machines)
{
    return STEPS_OF_MACHINE * machines + STEPS_SPARE;
}

static size_t count_words(size_t machines)
{
    return (SET_COUNT + SHAPES_KEPT) * line_set_words(machines);
}

size_t line_view_size(size_t machines)
{
    return sizeof(struct shapes) + count_words(machines) * sizeof(uint64_t) +
           machines * sizeof(struct machine_note) +
           count_steps(machines) * sizeof(struct profile_step);
}

void line_view_init(struct line_view *view, void *memory, size_t machines)
{
    view->count = machines;
    view->shapes = memory;
    view->sets = (void *)(view->shapes + 1);
    view->notes = (void *)(view->sets + count_words(machines));
    view->steps = (void *)(view->notes + machines);
    view->steps_max = (uint32_t)count_steps(machines);
}

/* --- what a place wants --- */

static uint64_t *set_of_shape(const struct line_view *view, const struct shape *s)
{
    return view->sets + (SET_COUNT + (size_t)(s - view->shapes->all)) * line_set_words(view->count);
}

static void fill_shape(const struct line_view *view, struct shape *s)
{
    uint64_t *set = set_of_shape(view, s);
    struct line_machine m;

    memset(set, 0, line_set_words(view->count) * sizeof *set);
    const bool is_indexed =
        view->source->find_suitable != NULL && view->source->find_suitable(view, &s->demand, set);

    for (size_t i = 0; i < view->count; i++) {
        if (is_indexed && !line_set_has(set, i)) {
            i |= set[i / 64] == 0 ? 63 : 0;
            continue;
        }
        line_set_drop(set, i);
        if (!view->source->read(view, i, &m)) {
            continue;
        }
        const uint64_t capacity = demand_capacity(&s->demand, &m);
        if (capacity > 0) {
            line_set_add(set, i);
            s->capacity += capacity;
        } else if (!m.region_open) {
            m.region_open = true;
            s->capacity_elsewhere += demand_capacity(&s->demand, &m);
        }
    }
}

static const struct shape *find_shape(const struct line_view *view, const struct line_demand *d)
{
    struct shape *oldest = view->shapes->all;
    struct line_demand timeless;

    memcpy(&timeless, d, sizeof timeless);
    timeless.ttl_s = timeless.stay_s = timeless.until_s = 0;
    for (struct shape *s = view->shapes->all; s < view->shapes->all + SHAPES_KEPT; s++) {
        if (s->layout == view->layout &&
            memcmp((const uint8_t *)&s->demand, (const uint8_t *)&timeless, sizeof timeless) == 0) {
            s->last_use = ++view->shapes->uses;
            return s;
        }
        oldest = s->last_use < oldest->last_use ? s : oldest;
    }
    *oldest = (struct shape){.layout = view->layout, .last_use = ++view->shapes->uses};
    memcpy(&oldest->demand, &timeless, sizeof timeless);
    fill_shape(view, oldest);
    return oldest;
}

static void foresee_new(const void *user, size_t index, struct line_machine *m)
{
    (void)user;
    (void)index;
    catalog_machine_vacate(&m->machine);
    m->machine.booked_s = 0;
    m->closed = false;
    m->is_foreseen = true;
}

uint32_t line_impossible_part(const struct line_view *view, const struct line_place *p)
{
    return room_lacks(view, p, &(struct outlook){.foresee = foresee_new});
}

void view_find_wanted(const struct line_view *view, struct line_place *p)
{
    const size_t words = line_set_words(view->count);
    uint64_t elsewhere = 0;

    if (p->layout == view->layout) {
        return;
    }
    memset(p->wanted, 0, words * sizeof *p->wanted);
    p->capacity = 0;
    for (uint32_t part = 0; part <= p->more_count; part++) {
        const struct shape *s = find_shape(view, line_part(p, part));
        const uint64_t *set = set_of_shape(view, s);
        if (p->more_count > 0) {
            memcpy(p->wanted + (1 + part) * words, set, words * sizeof *set);
        }
        for (size_t w = 0; w < words; w++) {
            p->wanted[w] |= set[w];
        }
        p->capacity += s->capacity + s->capacity_elsewhere;
        elsewhere += s->capacity_elsewhere;
    }
    p->wanted_count = 0;
    p->first_word = p->end_word = 0;
    for (size_t w = 0; w < words; w++) {
        if (p->wanted[w] != 0) {
            p->first_word = p->wanted_count == 0 ? w : p->first_word;
            p->end_word = w + 1;
            p->wanted_count += (uint32_t)__builtin_popcountll(p->wanted[w]);
        }
    }
    p->can_ever_fit = p->more_count == 0 ? p->capacity >= demand_needs(&p->demand)
                                         : elsewhere > 0 || line_impossible_part(view, p) == 0;
    p->layout = view->layout;
}

/* Quotas may leave two equal demands different machines. */
bool view_wants_the_same(const struct line_place *a, const struct line_place *b)
{
    return a->ticket.demand == b->ticket.demand && a->first_word == b->first_word &&
           a->end_word == b->end_word &&
           memcmp(a->wanted + a->first_word, b->wanted + b->first_word,
                  (a->end_word - a->first_word) * sizeof *a->wanted) == 0;
}

void line_find_wanted(const struct line *l, const struct line_view *view)
{
    uint64_t *all = set_of(view, SET_WANTED);

    memset(all, 0, line_set_words(view->count) * sizeof *all);
    for (struct line_place *p = line_next(l, NULL); p != NULL; p = line_next(l, p)) {
        view_find_wanted(view, p);
        EACH_WORD(w, p)
        {
            all[w] |= p->wanted[w];
        }
    }
}

const uint64_t *line_view_wanted(const struct line_view *view)
{
    return set_of(view, SET_WANTED);
}

bool line_competes(const struct line_view *view, struct line_place *p)
{
    view_find_wanted(view, p);
    return wants_any_of(p, set_of(view, SET_WANTED));
}

size_t line_next_wanted(const struct line_place *p, size_t from)
{
    return next_in(p, p->wanted, NULL, from);
}

bool line_part_matches(const struct line_view *view, const struct line_place *p, uint32_t part)
{
    return next_in(p, part_set(view, p, part), NULL, 0) != SIZE_MAX;
}
