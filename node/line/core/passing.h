/*
 * passing - when a later place may use a machine that an earlier one claims. Private to this
 * directory.
 *
 * A waiter is *stalled* if it cannot start while waiting users keep the VMs that were ahead of it,
 * or while earlier stalled waiters keep their claims. Those users may be waiting for its own
 * machines, so they pass all stalled waiters. Later VMs give no such right, or a stream of jobs
 * could starve the waiter. They give it only to a *nested* request, whose job cannot end without
 * it, and only if they may have passed by seniority or urgency. What nested requests take gives no
 * right, because those can be a stream too. Any deadlock that remains ends with the age of its VMs
 * (line_ahead_until_ms).
 *
 * A reservation *backfills* a machine if it ends, and the machine is clean, before any waiter that
 * claims the machine could start. That start is a lower bound, so a backfill never moves it.
 */
#ifndef FLY_NODE_LINE_CORE_PASSING_H
#define FLY_NODE_LINE_CORE_PASSING_H

#include "node/line/core/line.h"

enum { PASSING_TWINS = 16 };

/* One pass over the line, from its front. */
struct passing {
    struct line *line;
    const struct line_view *view;
    int64_t wall_ms;
    bool knows_full;                  /* SET_FULL is filled */
    const struct line_place *planned; /* `needed_ms` covers the places up to this one; or NULL */
    /* Stalled places by their demand. Thousands of waiters may want the same many machines. */
    struct stalled_twin {
        const struct line_place *place;
        int64_t next_since_ms; /* of the first VM that was not ahead of it */
    } twins[PASSING_TWINS];
};

/* Notes the users who have a place. */
struct passing passing_begin(struct line *l, const struct line_view *view, int64_t now_ms);
/* Whether the place's user stalls an earlier waiter. */
bool passing_may_pass_stalled(const struct passing *pass, const struct line_place *p);
/* Whether a place without a turn is stalled. If so, this notes the users who stall it. */
bool passing_judge_stalled(struct passing *pass, const struct line_place *p);
/* The place has its turn. Its job may nest, and must then pass again those whom it passes now. */
void passing_note_turn(const struct passing *pass, const struct line_place *p);
/* Whether all its machines are closed or without any room. */
bool passing_finds_all_full(struct passing *pass, const struct line_place *p);
/* Returns SET_BARRED: `claimed` without the machines that the place may backfill. NULL: there is
 * no such machine. */
const uint64_t *passing_backfill(struct passing *pass, const struct line_place *p,
                                 const uint64_t *claimed);

#endif
