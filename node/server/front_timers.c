#include "node/server/front_timers.h"

#include "node/server/handler.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

void front_timer_unset(struct front_timer *timer)
{
    if (timer->link.next != NULL) {
        fly_list_drop(&timer->link);
    }
}

void front_timer_set(struct front *f, struct front_timer *timer, int64_t delay_ms,
                     front_timer_fn *fire)
{
    front_timer_unset(timer);
    timer->due_ms = delay_ms > 0 ? fly_clock_boot_ms() + delay_ms : 0;
    timer->fire = fire;
    fly_list_append(&f->timers, &timer->link);
}

void front_timers_turn(struct front *f, int64_t now_ms)
{
    struct fly_list due;

    fly_list_init(&due);
    for (struct fly_list *at = f->timers.next, *next; at != &f->timers; at = next) {
        next = at->next;
        if (FLY_CONTAINER(at, struct front_timer, link)->due_ms <= now_ms) {
            fly_list_drop(at);
            fly_list_append(&due, at);
        }
    }
    while (!fly_list_empty(&due)) {
        struct front_timer *timer = FLY_CONTAINER(due.next, struct front_timer, link);
        fly_list_drop(&timer->link);
        timer->fire(f, timer);
    }
}

int64_t front_timers_deadline(const struct front *f)
{
    int64_t due_ms = INT64_MAX;

    for (struct fly_list *at = f->timers.next; at != &f->timers; at = at->next) {
        const struct front_timer *timer = FLY_CONTAINER(at, struct front_timer, link);
        due_ms = timer->due_ms < due_ms ? timer->due_ms : due_ms;
    }
    return due_ms;
}

void front_timers_flush(struct front *f)
{
    f->stopping = true;
    while (!fly_list_empty(&f->timers)) {
        front_timers_turn(f, INT64_MAX);
    }
}
