/*
 * view - the cluster's machines as the line reads them, and its working memory for them.
 *
 * The line keeps no copy. It asks a source for one machine at a time, by an index that stays the
 * same for as long as the machine exists. Pure.
 */
#ifndef FLY_NODE_LINE_CORE_VIEW_H
#define FLY_NODE_LINE_CORE_VIEW_H

#include "node/line/core/demand.h"

struct line_view;

struct line_source {
    /* False: no machine has this index. */
    bool (*read)(const struct line_view *view, size_t index, struct line_machine *out);
    /* The user's VMs and bookings: the first if `after` is NULL, and NULL after the last. */
    const struct line_holding *(*next_held)(const struct line_view *view, uint64_t user,
                                            const struct line_holding *after);
    /* The next two spare the line a pass over all machines. They may be NULL. */
    /* Adds at least the machines that suit the demand to the set. False: it cannot tell. */
    bool (*find_suitable)(const struct line_view *view, const struct line_demand *d, uint64_t *set);
    /* Adds at least the `count` best machines with room and without a booking. */
    void (*find_best)(const struct line_view *view, const struct line_demand *d, uint32_t count,
                      uint64_t *set);
};

struct line_view {
    const struct line_source *source;
    size_t count; /* every index is below it */
    /* Never 0. It changes with whatever demand_capacity reads, and with the set of machines. */
    uint64_t layout;
    int64_t clock_ms; /* the wall clock less the boot clock */

    /* Private. */
    uint64_t *sets;
    struct machine_note *notes;
    struct profile_step *steps;
    uint32_t steps_max;
    struct shapes *shapes;
};

/* The number of words in a set of machines, which has a bit for each. */
static inline size_t line_set_words(size_t machines)
{
    return machines / 64 + 1;
}

static inline bool line_set_has(const uint64_t *set, size_t i)
{
    return (set[i / 64] >> i % 64 & 1) != 0;
}

static inline void line_set_add(uint64_t *set, size_t i)
{
    set[i / 64] |= UINT64_C(1) << i % 64;
}

static inline void line_set_drop(uint64_t *set, size_t i)
{
    set[i / 64] &= ~(UINT64_C(1) << i % 64);
}

/* Of the working memory. Most of it is only touched for machines that a waiter wants. */
size_t line_view_size(size_t machines);
/* `memory` is zeroed. The caller sets `source`, `layout` and `clock_ms`. */
void line_view_init(struct line_view *view, void *memory, size_t machines);
/* The set of machines that any place wanted at the last line_find_wanted. */
const uint64_t *line_view_wanted(const struct line_view *view);

#endif
