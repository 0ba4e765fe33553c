/*
 * window - how many bytes a transfer keeps in flight. Pure.
 *
 * The window holds what the path delivers in its shortest round trip, plus a short allowance. A
 * distant, fast link therefore gets a large window, and a slow link or a slow reader a small one.
 * The allowance bounds how long other calls and keepalives wait behind the transfer.
 */
#ifndef FLY_WIRE_WINDOW_H
#define FLY_WIRE_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

enum {
    WINDOW_MAX = 4 << 20,
    WINDOW_ALLOWANCE_MAX_MS = 300,
    /* After a slower answer the window does not grow, so a keepalive has the time that it had. */
    WINDOW_SLOW_MS = 2500,
};

struct window {
    uint32_t size;
    uint32_t least;      /* of `size`: one part */
    int64_t shortest_ms; /* of all answers; INT64_MAX: none has come */
    uint64_t record;     /* the highest rate so far, in bytes per second */
};

struct window window_make(uint32_t least);
/* An answer came after `latency_ms`. The path delivered `bytes` in that time, including its own. */
void window_sample(struct window *w, uint64_t bytes, int64_t latency_ms);
/* Begins again with one part, after a failure. */
void window_reset(struct window *w);
/* Whether another part may follow those in flight. One part alone always may. */
bool window_has_room(const struct window *w, uint64_t in_flight, uint32_t limit);

#endif
