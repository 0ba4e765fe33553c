/* decision - what one walk along the line knows when it reaches a place. Private to this
 * directory. */
#ifndef FLY_NODE_LINE_CORE_DECISION_H
#define FLY_NODE_LINE_CORE_DECISION_H

#include "node/line/core/line.h"
#include "node/line/core/profile.h"
#include "proto/base/check.h"

/* Sets of machines. Each decision begins with empty ones, up to SETS_OF_DECISION. */
enum line_set {
    SET_CLAIMED,   /* wanted by an earlier place that claims anything */
    SET_FIRM,      /* by one that is not stalled */
    SET_STALLED,   /* by one that is */
    SET_OFFERED,   /* by one that can start now, so nobody else may start there */
    SET_LAUNCHING, /* by one whose VMs may or may not be known yet */
    SET_NEEDED,    /* claimed whole from some time on, by a waiter without a plan */
    SET_TAKEN,     /* likewise, from now on */
    SET_TAKEN_FIRMLY,
    SET_SURVEYED, /* the next five are filled for these */
    SET_CLOSED,
    SET_FULL, /* closed, or without any room */
    SET_BOOKED,
    SET_HOSTS,
    SET_UNLISTED, /* open, and its VMs are not known yet */
    SETS_OF_DECISION,
    SET_BARRED = SETS_OF_DECISION, /* these three: for one question about one place */
    SET_NARROWED,
    SET_UNPLANNED,
    SET_WANTED, /* by any place */
    SET_COUNT,
};

/* Its times are on the wall clock, and LINE_NEVER if they do not apply. */
struct machine_note {
    uint64_t decision; /* for which the next four hold */
    bool has_profile;
    int64_t planned_ms;       /* the start of its first plan */
    int64_t needed_ms;        /* from then on, a waiter without a plan claims it whole */
    int64_t needed_firmly_ms; /* likewise, one that is not stalled */
    /* For one search. */
    int64_t start_ms;
    uint64_t capacity;
    /* A launch is about to add a VM, unless the machine has had an event since. */
    uint64_t launch_seq;
    int64_t launch_until_ms;
};

enum { STALL_TWINS = 16 };

struct decision {
    struct line *line;
    const struct line_view *view;
    int64_t now_ms;
    int64_t wall_ms;
    struct profiles profiles;
    bool is_unsettled; /* the present place was kept off a machine that is about to change */
    const struct line_place *last_unplanned; /* that claimed all its machines */
    bool was_stalled;                        /* that place */
    /* Stalled places by their demand. Thousands of waiters may want the same many machines. */
    struct stalled_twin {
        const struct line_place *place;
        bool is_planned;
        int64_t next_since_ms; /* of the first VM that was not ahead of it */
    } twins[STALL_TWINS];
};

static inline uint64_t *set_of(const struct line_view *view, enum line_set set)
{
    return view->sets + set * line_set_words(view->count);
}

static inline const uint64_t *part_set(const struct line_view *view, const struct line_place *p,
                                       uint32_t part)
{
    return p->wanted + (p->more_count > 0 ? 1 + part : 0) * line_set_words(view->count);
}

/* `set` is one of the place's own. `except` may be NULL. */
static inline size_t next_in(const struct line_place *p, const uint64_t *set,
                             const uint64_t *except, size_t from)
{
    for (size_t w = from / 64 > p->first_word ? from / 64 : p->first_word; w < p->end_word; w++) {
        const uint64_t bits = set[w] & (except != NULL ? ~except[w] : UINT64_MAX) &
                              (w == from / 64 ? UINT64_MAX << from % 64 : UINT64_MAX);
        if (bits != 0) {
            return 64 * w + (size_t)__builtin_ctzll(bits);
        }
    }
    return SIZE_MAX;
}

#define EACH_IN(i, p, set, except)                                                                 \
    for (size_t i = next_in(p, set, except, 0); (i) != SIZE_MAX;                                   \
         (i) = next_in(p, set, except, (i) + 1))
#define EACH_WANTED(i, p, except) EACH_IN(i, p, (p)->wanted, except)
/* NOLINTNEXTLINE(bugprone-macro-parentheses): the argument is declared */
#define EACH_WORD(w, p) for (size_t w = (p)->first_word; (w) < (p)->end_word; (w)++)

static inline bool wants_any_of(const struct line_place *p, const uint64_t *set)
{
    EACH_WORD(w, p)
    {
        if ((p->wanted[w] & set[w]) != 0) {
            return true;
        }
    }
    return false;
}

static inline bool wants_only(const struct line_place *p, const uint64_t *set)
{
    return next_in(p, p->wanted, set, 0) == SIZE_MAX;
}

static inline bool compete(const struct line_place *a, const struct line_place *b)
{
    return a->first_word < b->end_word && b->first_word < a->end_word && wants_any_of(a, b->wanted);
}

static inline int64_t line_earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t line_later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* The machine must exist. */
static inline struct line_machine view_read(const struct line_view *view, size_t index)
{
    struct line_machine m;

    FLY_CHECK(view->source->read(view, index, &m));
    return m;
}

/* view.c */

/* Fills the place's sets, unless they are current. */
void view_find_wanted(const struct line_view *view, struct line_place *p);
/* Whether the two have the same demand, apart from its times, and want the same machines. */
bool view_wants_the_same(const struct line_place *a, const struct line_place *b);

/* decision.c */

struct decision decision_begin(struct line *l, const struct line_view *view, int64_t now_ms);
/* The user's entry, or the empty one that would become it. */
struct line_user *decision_user(struct line *l, uint64_t id);
struct machine_note *decision_note(const struct decision *d, size_t machine);
/* Adds the place's machines to SET_SURVEYED. */
void decision_survey(const struct decision *d, const struct line_place *p);

/* line.c: links a place into the list, before any place with the same ticket. */
void line_insert(struct line *l, struct line_place *p);

#endif
