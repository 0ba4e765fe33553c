/*
 * plans - when and where a waiter can start. Private to this directory.
 *
 * This is conservative backfill. Each waiter gets the first start that the agenda guarantees beside
 * the plans of all earlier waiters, and a later request must fit around all those plans. Each
 * decision makes the plans anew in the order of the line, so they follow early releases and
 * extensions. A waiter keeps its machines unless others give it an earlier start, because another
 * choice could take the gap on which a later plan relies.
 */
#ifndef FLY_NODE_LINE_CORE_PLANS_H
#define FLY_NODE_LINE_CORE_PLANS_H

#include "node/line/core/decision.h"

/* Adds the place's plan to the agenda, and sets its `start_ms`. Returns the start; 0: `no_start`
 * says why there is none. */
int64_t plans_make(struct decision *d, struct line_place *p);
/* A time before which the place cannot start, even if each holder without an end left now, and
 * cleanings took no time. A request that ends before that time cannot move it. */
int64_t plans_earliest_hope(struct decision *d, const struct line_place *p);

#endif
