/*
 * apply_work - an entry for the slice's queues (work.h): it changes no VM and makes no event, but
 * time passes by it, and an earlier leader's does nothing.
 */
#include "node/slice/core/queue/work_entry.h"
#include "node/slice/core/state/apply_parts.h"
#include "proto/base/timeline.h"

/* Logs exist in which a new leader added a wrong clock's error to slice time, and then could not
 * read its own entry. No time passes with such an entry. */
static int64_t time_after(const struct slice_totals *sum, const struct batch_head *head)
{
    const bool is_damaged = head->slice_ms > SLICE_TIME_MAX && head->boot != sum->boot &&
                            head->slice_ms - sum->slice_ms > 2 * TIMELINE_DOWNTIME_MS;

    return head->slice_ms > sum->slice_ms && !is_damaged ? head->slice_ms : sum->slice_ms;
}

void apply_time(struct slice_state *s, const struct batch_head *head)
{
    struct slice_totals *sum = &s->core.totals;

    sum->wall_ms = head->wall_ms;
    sum->slice_ms = time_after(sum, head);
}

enum fly_status apply_work(struct slice_state *s, const uint8_t *data, size_t size,
                           struct slice_effects *out, struct fly_error *error)
{
    const struct slice_totals *sum = &s->core.totals;
    struct fly_reader r = fly_reader_over(data, size);
    enum fly_status status = work_entry_head_get(&r, &out->head, error);

    if (status != FLY_OK) {
        return status;
    }
    const int64_t now_ms = time_after(sum, &out->head);
    const bool stale = sum->tag == 0 || out->head.boot != sum->boot;
    s->work.lost_at = sum->lost_ms != 0 ? sum->vms_created : 0;
    status = work_apply(&s->work, &out->head, now_ms, stale, &r, error);
    if (status == FLY_OK) {
        apply_time(s, &out->head);
        out->result_count = 0;
        out->event_count = 0;
    }
    return status;
}
