/*
 * front_timers - deadlines for operations of the front that wait, retry, or continue on a later
 * turn. Meant for a few timers at a time. The loop's thread only.
 */
#ifndef FLY_NODE_SERVER_FRONT_TIMERS_H
#define FLY_NODE_SERVER_FRONT_TIMERS_H

#include <stdint.h>

#include "proto/base/list.h"

struct front;
struct front_timer;

/* While the front is stopping, the function must end its operation instead of waiting again. */
typedef void front_timer_fn(struct front *f, struct front_timer *timer);

/* Embed it in the operation. All zero: not set. */
struct front_timer {
    struct fly_list link;
    int64_t due_ms;
    front_timer_fn *fire;
};

/* Replaces the timer's previous setting. `fire` never runs before this function returns. */
void front_timer_set(struct front *f, struct front_timer *timer, int64_t delay_ms,
                     front_timer_fn *fire);
void front_timer_unset(struct front_timer *timer);

void front_timers_turn(struct front *f, int64_t now_ms);
int64_t front_timers_deadline(const struct front *f);
/* Fires all timers at once, until none is left. The front is stopping. */
void front_timers_flush(struct front *f);

#endif
