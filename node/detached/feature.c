/* feature - an edge waits in the line for users who have left. */
#include "fly/v1/line.rpc.h"
#include "fly/v1/line_nodes.rpc.h"
#include "node/detached/waiter.h"
#include "proto/base/clock_watch.h"

enum { TIDY_MS = 600000 };

static const struct front_method detached_methods[] = {
    {&rpc_line_detach, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE, .handle = detached_admit},
    {&rpc_line_list_detached, .scope = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_READ, .route = ROUTE_EDGE,
     .handle = detached_list},
    {&rpc_line_withdraw, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE,
     .handle = detached_withdraw},
    {&rpc_line_nodes_detached, .roles = NODE_ROLE_EDGE, .handle = detached_serve_edge},
    {&rpc_line_nodes_announce, .roles = NODE_ROLE_EDGE, .handle = others_hear},
    {&rpc_line_nodes_adopt, .roles = NODE_ROLE_EDGE, .handle = detached_adopt},
    {.method = NULL},
};

static bool serves(const struct front *f)
{
    return f->open && !f->stopping && (f->config.roles & NODE_ROLE_EDGE) != 0;
}

static void tick(struct front *f, struct owner_now now)
{
    struct detached_state *s = detached_state(f);
    int64_t due_ms = INT64_MAX;

    if (serves(f)) {
        others_tick(f, now.boot_ms);
    }
    if (!serves(f) || now.boot_ms < s->due_ms) {
        return;
    }
    for (size_t i = 0; i < s->count;) {
        struct waiter *w = s->all[i];
        due_ms = earlier_ms(due_ms, earlier_ms(waiter_tick(f, w, now), now.boot_ms + TIDY_MS));
        if (w->step == STEP_DONE &&
            front_wall_ms(f, now) - w->pb->ended_at_ms >= DETACHED_KEPT_MS &&
            clock_watch_steady().held_ms >= STEADY_CLOCK_HOLD_MS) {
            waiter_remove(f, w);
        } else {
            i++;
        }
    }
    waiters_save(f);
    s->due_ms = due_ms;
}

static int64_t deadline(const struct front *f)
{
    return serves(f) ? earlier_ms(detached_state(f)->due_ms, others_deadline(f)) : INT64_MAX;
}

/* The places stay in the line, to which the waiters return after the restart. */
static void stop(struct front *f)
{
    const struct detached_state *s = detached_state(f);

    for (size_t i = 0; i < s->count; i++) {
        waiter_disconnect(s->all[i]);
    }
    waiters_save(f);
}

const struct feature detached_feature = {
    .methods = FEATURE_METHODS(detached_methods),
    .state_size = sizeof(struct detached_state),
    .create = waiters_load,
    .tick = tick,
    .deadline = deadline,
    .stop = stop,
    .destroy = waiters_close,
};
