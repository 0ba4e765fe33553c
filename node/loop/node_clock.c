#include "node/loop/node_clock.h"

#include "proto/base/clock_watch.h"

enum timeline_jump node_clock_last_jump(void)
{
    const struct timeline t = clock_watch_timeline();

    return timeline_last_jump(&t);
}

Fly__V1__ClockJump *node_clock_jump(const struct gossip_member *member, Fly__V1__ClockJump *out)
{
    fly__v1__clock_jump__init(out);
    out->kind = (Fly__V1__ClockJumpKind)member->meta.clock_jump;
    if (member->self) {
        const struct timeline t = clock_watch_timeline();
        out->kind = (Fly__V1__ClockJumpKind)timeline_last_jump(&t);
        out->step_ms = t.jump_ms;
        out->held_ms = t.held_ms;
        out->wall_ms = timeline_wall_ms(&t);
    }
    return out->kind != FLY__V1__CLOCK_JUMP_KIND__CLOCK_JUMP_NONE ? out : NULL;
}
