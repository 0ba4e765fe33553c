#include "client/command/reserve/hold_warning.h"

#include <stdlib.h>

enum { AGAIN_MS = 1000 };

void hold_warning_follow(struct hold_warning *w, int64_t end_ms, int64_t pace_ms)
{
    if (llabs(end_ms - w->end_ms) < HOLD_SAME_END_MS) {
        return;
    }
    /* SIGTERM comes before the end, and must leave a short warning half of its time. */
    const struct hold_grant last = {.until_ms = end_ms, .pace_ms = pace_ms};
    const int64_t latest_ms = hold_notice_ms(&last) - w->lead_ms / 2;

    w->end_ms = end_ms;
    w->due_ms = end_ms - w->lead_ms < latest_ms ? end_ms - w->lead_ms : latest_ms;
    w->is_pending = end_ms != 0 && w->lead_ms > 0;
    w->has_missed = false;
}

int64_t hold_warning_due_ms(const struct hold_warning *w)
{
    return w->is_pending ? w->due_ms : INT64_MAX;
}

void hold_warning_tried(struct hold_warning *w, bool was_handled, int64_t now_ms)
{
    w->is_pending = w->has_missed = !was_handled;
    w->due_ms = now_ms + AGAIN_MS;
}
