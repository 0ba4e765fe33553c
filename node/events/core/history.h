/*
 * history - the events of many slices, the newest first, page by page.
 *
 * Each slice's ring is read backwards, and the slice whose next event is the newest comes first;
 * within a slice the order is that of its numbers, whatever clocks did. A page ends where its
 * caller stops asking; the next one goes on from history_place. A slice that a place does not name
 * came after it. Where older events are elsewhere, a page also ends with that ring. Pure; the rings
 * are borrowed and stay as they are meanwhile.
 */
#ifndef FLY_NODE_EVENTS_CORE_HISTORY_H
#define FLY_NODE_EVENTS_CORE_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/events/cursors.h"
#include "proto/events/event_glance.h"
#include "proto/events/retain.h"

struct history_slice {
    uint32_t tag;
    uint64_t incarnation;
    const struct retain *ring;
    bool more;                /* what is older than the ring may be elsewhere */
    uint64_t place;           /* the event that comes next; 0: none does */
    struct event_glance next; /* that one; seq 0: the ring lacks it */
};

struct history {
    const char *machine;
    uint32_t count;
    struct history_slice slices[CURSORS_MAX];
};

enum history_age {
    HISTORY_IN_PERIOD,
    HISTORY_MISDATED, /* before the period, but an earlier event is in it: a clock was behind */
    HISTORY_OVER,     /* a backward search of this slice may end */
};

/* Of event `seq`, which the ring has with this time. A period since 0 has all events. */
enum history_age history_age(const struct retain *ring, uint64_t seq, int64_t time_ms,
                             int64_t since_ms);

/* Most events of other machines are passed over, unless `machine` is empty. It is borrowed. */
void history_begin(struct history *h, const char *machine);
/* The event of a slice with which a page begins; 0: none. `before`: where the page before ended;
 * NULL: this is the first, and `last` is that event. */
uint64_t history_first(uint32_t tag, uint64_t incarnation, uint64_t last,
                       const struct cursors *before);
/* From `first` back, or from the ring's end if that is earlier. False: there are more slices than a
 * place can name. */
bool history_add(struct history *h, uint32_t tag, uint64_t incarnation, const struct retain *ring,
                 uint64_t first, bool more);
/* The event that comes next; NULL: that was all that these rings can tell. O(slices). */
const struct event_glance *history_peek(const struct history *h);
/* Moves past that event, and decodes it unless `out` is NULL. False: there is none. */
bool history_next(struct history *h, struct event *out);
/* Moves past the next event if it is older than `since_ms`, or past all the rest of its slice if
 * history_age says so. False: it has not moved. */
bool history_skip_older(struct history *h, int64_t since_ms);
/* Of each slice the event that comes next; empty: that was all. */
void history_place(const struct history *h, struct cursors *out);

#endif
