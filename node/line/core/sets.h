/* sets - sets of machines, with a bit for each machine of the view. Private to this directory. */
#ifndef FLY_NODE_LINE_CORE_SETS_H
#define FLY_NODE_LINE_CORE_SETS_H

#include "node/line/core/line.h"

/* What a decision knows when it reaches a place. */
enum line_set {
    SET_CLAIMED, /* by any earlier place */
    SET_FIRM,    /* by one that is not stalled */
    SET_STALLED, /* by one that is */
    SET_FULL,    /* closed, or without any room */
    SET_BARRED,  /* for one question about one place */
};

_Static_assert(SET_BARRED + 1 == LINE_SETS, "the view has room for each set");

static inline uint64_t *set_of(const struct line_view *view, enum line_set set)
{
    return view->sets + set * line_set_words(view->count);
}

static inline bool set_has(const uint64_t *set, size_t i)
{
    return (set[i / 64] >> i % 64 & 1) != 0;
}

static inline void set_add(uint64_t *set, size_t i)
{
    set[i / 64] |= UINT64_C(1) << i % 64;
}

static inline void set_drop(uint64_t *set, size_t i)
{
    set[i / 64] &= ~(UINT64_C(1) << i % 64);
}

/* `except` may be NULL. */
static inline size_t next_wanted(const struct line_place *p, const uint64_t *except, size_t from)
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

static inline bool wants_any_of(const struct line_place *p, const uint64_t *set)
{
    for (size_t w = p->first_word; w < p->end_word; w++) {
        if ((p->wanted[w] & set[w]) != 0) {
            return true;
        }
    }
    return false;
}

static inline bool compete(const struct line_place *a, const struct line_place *b)
{
    return a->first_word < b->end_word && b->first_word < a->end_word && wants_any_of(a, b->wanted);
}

/* Makes SET_BARRED equal to `from` for the place's machines, or empty if that is NULL. */
static inline uint64_t *set_bar(const struct line_view *view, const struct line_place *p,
                                const uint64_t *from)
{
    uint64_t *barred = set_of(view, SET_BARRED);

    for (size_t w = p->first_word; w < p->end_word; w++) {
        barred[w] = from != NULL ? from[w] : 0;
    }
    return barred;
}

/* line.c: links a place into the list, before any place with the same ticket. */
void line_insert(struct line *l, struct line_place *p);

#endif
