/*
 * event_expiry - drops old events from a ring, and returns their pages to the kernel.
 *
 * A small cluster needs years to fill a ring, and a node's memory would grow all that time. The
 * boot clock measures an event's age from its arrival in the ring, so a wrong wall clock drops
 * nothing.
 */
#ifndef FLY_NODE_SLICE_EVENT_EXPIRY_H
#define FLY_NODE_SLICE_EVENT_EXPIRY_H

#include "proto/events/retain.h"

enum {
    EVENT_EXPIRY_DAYS = 90,
    EVENT_EXPIRY_KEPT = 1024, /* the newest events, which never expire */
    EVENT_EXPIRY_STEP_DAYS = 3,
    EVENT_EXPIRY_MARKS_MAX = EVENT_EXPIRY_DAYS / EVENT_EXPIRY_STEP_DAYS,
};

/* The newest event of the ring at some time. */
struct event_mark {
    uint64_t seq;
    int64_t boot_ms;
};

/* All zero: empty. */
struct event_expiry {
    uint64_t incarnation;
    uint32_t count;
    struct event_mark marks[EVENT_EXPIRY_MARKS_MAX]; /* oldest first */
};

/* Cheap enough for every tick of the loop. The ring's memory must be private and anonymous. */
void event_expiry_tick(struct event_expiry *expiry, struct retain *ring, uint64_t incarnation,
                       int64_t boot_ms);

#endif
