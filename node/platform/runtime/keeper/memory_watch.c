#include "node/platform/runtime/keeper/memory_watch.h"

#include <stddef.h>
#include <stdio.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/time.h"

enum { LOOK_MS = 10000, REPORT_MS = 3600000, TEXT_SIZE = 160 };

static void report_new_kills(struct memory_watch *w)
{
    const struct run *run = w->run;
    char size[FLY_TIME_TEXT_SIZE];
    char text[TEXT_SIZE];

    if (run->oom_kills > w->reported) {
        const unsigned long long count = run->oom_kills - w->reported;
        fly_size_format(run->vm->memory_bytes, size);
        (void)snprintf(text, sizeof text,
                       "the kernel killed %llu process%s for lack of memory; the limit is %s",
                       count, count == 1 ? "" : "es", size);
        output_say(run->output, text);
        w->reported = run->oom_kills;
        w->killed = true;
        w->killed_ms = fly_clock_boot_ms();
    }
}

static void look(struct loop_timer *timer)
{
    struct memory_watch *w = FLY_CONTAINER(timer, struct memory_watch, timer);
    const bool was_killed = w->killed;

    w->killed = w->killed && fly_clock_boot_ms() - w->killed_ms < REPORT_MS;
    if (w->running && run_lives(w->run)) {
        w->run->old_oom_kills = w->run->oom_kills;
        w->run->oom_kills = cgroup_oom_kills(w->run->cgroup);
        report_new_kills(w);
    }
    if (w->running || w->killed) {
        loop_set(w->run->loop, timer, LOOK_MS);
    }
    if (w->killed != was_killed) {
        w->changed(w);
    }
}

void memory_watch_begin(struct memory_watch *w)
{
    w->run->oom_kills = w->run->old_oom_kills = w->reported = 0;
    w->running = true;
    w->timer.due = look;
    loop_set(w->run->loop, &w->timer, LOOK_MS);
}

void memory_watch_end(struct memory_watch *w, struct life_end end)
{
    w->running = false;
    if (end.signal == 0 && end.code == 0) {
        report_new_kills(w);
    } else {
        w->killed = false;
    }
}
