#include "proto/base/steady_clock.h"

static bool is_jump(int64_t step_ms)
{
    return step_ms > TIMELINE_JUMP_MS || step_ms < -TIMELINE_JUMP_MS;
}

void steady_clock_advance(struct steady_clock *c, struct timeline_reading now)
{
    const struct timeline_reading last = c->has_begun ? c->last : now;
    const int64_t uptime_ms = now.boot_ms - last.boot_ms;

    c->wall_ms += uptime_ms;
    c->held_ms += uptime_ms;
    if (is_jump(now.wall_ms - last.wall_ms - uptime_ms)) {
        c->has_jumped = true;
        c->held_ms = 0;
    }
    if (!steady_clock_doubts(c) || !is_jump(now.wall_ms - c->wall_ms) ||
        !timeline_is_possible(c->wall_ms)) {
        c->wall_ms = now.wall_ms;
    }
    c->last = now;
    c->has_begun = true;
}
