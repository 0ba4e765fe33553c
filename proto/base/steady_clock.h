/*
 * steady_clock - a wall clock that follows a jump only once the new time has held for a minute, so
 * that it never shows a time that was wrong for a few seconds. Pure; clock_watch.h keeps one.
 *
 * It dates what has happened. Validity follows the wall clock itself, as timeline.h says.
 */
#ifndef FLY_BASE_STEADY_CLOCK_H
#define FLY_BASE_STEADY_CLOCK_H

#include "proto/base/timeline.h"

enum { STEADY_CLOCK_HOLD_MS = 60000 };

/* All zeros: it has had no reading. */
struct steady_clock {
    struct timeline_reading last;
    int64_t wall_ms; /* what it shows at that reading */
    int64_t held_ms; /* since the wall clock's last jump, or else since the first reading */
    bool has_begun;
    bool has_jumped;
};

void steady_clock_advance(struct steady_clock *c, struct timeline_reading now);

/* Whether the wall clock may be wrong because of a jump, or was so a moment ago. */
static inline bool steady_clock_doubts(const struct steady_clock *c)
{
    return c->has_jumped && c->held_ms < STEADY_CLOCK_HOLD_MS;
}

#endif
