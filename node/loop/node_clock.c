#include "node/loop/node_clock.h"

#include "proto/base/clock_watch.h"

Fly__V1__ClockJump *node_clock_jump(Fly__V1__ClockJump *out)
{
    const struct timeline t = clock_watch_timeline();

    if (timeline_is_settled(&t) || (t.jump_ms == 0 && timeline_is_possible(timeline_wall_ms(&t)))) {
        return NULL;
    }
    fly__v1__clock_jump__init(out);
    out->step_ms = t.jump_ms;
    out->held_ms = t.held_ms;
    out->error_ms = timeline_error_ms(&t);
    out->after_downtime = t.after_downtime;
    out->wall_ms = timeline_wall_ms(&t);
    return out;
}
