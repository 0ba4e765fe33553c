#include "node/platform/runtime/keeper/base/gate.h"

#include <stddef.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

/* Callers released per millisecond. Some servers have a listen backlog of only 5. */
enum { RELEASE_MAX = 4 };

bool gate_holds(const struct gate *gate)
{
    return gate->held.next != &gate->held;
}

static struct gate_wait *oldest(const struct gate *gate)
{
    return FLY_CONTAINER(gate->held.next, struct gate_wait, link);
}

static void schedule(struct gate *gate, int64_t release_ms)
{
    if (gate_holds(gate)) {
        loop_set(gate->loop, &gate->timer,
                 gate->closed ? oldest(gate)->until_ms - fly_clock_boot_ms() : release_ms);
    }
}

static void on_timer(struct loop_timer *timer)
{
    struct gate *gate = FLY_CONTAINER(timer, struct gate, timer);
    const int64_t now_ms = fly_clock_boot_ms();

    for (int released = 0; gate_holds(gate) && released < RELEASE_MAX;) {
        struct gate_wait *wait = oldest(gate);
        const bool ready = wait->until_ms > now_ms;
        if (ready && gate->closed) {
            break;
        }
        released += ready;
        gate_leave(wait);
        wait->done(wait, ready);
    }
    schedule(gate, 1);
}

void gate_prepare(struct gate *gate)
{
    gate->closed = false;
    gate->timer = (struct loop_timer){.due = on_timer};
    fly_list_init(&gate->held);
}

bool gate_enter(struct gate *gate, struct gate_wait *wait)
{
    if (gate == NULL) {
        return true;
    }
    if (wait->until_ms != 0) {
        return false;
    }
    /* It is listed first, so that a start that fails at once refuses this caller too. */
    const bool first = !gate_holds(gate);
    const bool enters = first && !gate->closed;
    if (!enters) {
        wait->until_ms = fly_clock_boot_ms() + GATE_WAIT_MS;
        fly_list_append(&gate->held, &wait->link);
    }
    gate->arrived(gate);
    if (first) {
        schedule(gate, 0);
    }
    return enters;
}

void gate_note_use(struct gate *gate)
{
    if (gate != NULL) {
        gate->used = true;
    }
}

void gate_leave(struct gate_wait *wait)
{
    if (wait->until_ms != 0) {
        wait->until_ms = 0;
        fly_list_drop(&wait->link);
    }
}

void gate_close(struct gate *gate)
{
    gate->closed = true;
}

void gate_open(struct gate *gate)
{
    if (gate->closed) {
        gate->closed = false;
        schedule(gate, 0);
    }
}

void gate_refuse(struct gate *gate)
{
    for (struct fly_list *at = gate->held.next; at != &gate->held; at = at->next) {
        FLY_CONTAINER(at, struct gate_wait, link)->until_ms = -1;
    }
    if (gate_holds(gate)) {
        loop_set(gate->loop, &gate->timer, 0);
    }
}
