/* batch_head - the header that every kind of log entry has, and the range of its times. */
#include "node/slice/core/base/entry.h"

/* Logs exist whose writer added the greatest possible wall clock, in the year 2262, to slice time.
 * Such a time is readable, and a greater one is damage. */
#define READABLE_TIME_MAX (INT64_C(1) << 44)

static int64_t storable(int64_t ms)
{
    return ms < 0 ? 0 : ms > SLICE_TIME_MAX ? SLICE_TIME_MAX : ms;
}

void batch_head_put(struct fly_writer *w, uint16_t count, const struct batch_head *head)
{
    fly_put_u16(w, count);
    fly_put_u64(w, (uint64_t)storable(head->wall_ms));
    fly_put_u64(w, (uint64_t)storable(head->slice_ms));
    fly_put_u64(w, head->boot);
    fly_put_u64(w, head->batch);
}

enum fly_status batch_head_get(struct fly_reader *r, unsigned commands_max, struct batch_head *out,
                               struct fly_error *error)
{
    out->count = fly_get_u16(r);
    out->wall_ms = (int64_t)fly_get_u64(r);
    out->slice_ms = (int64_t)fly_get_u64(r);
    out->boot = fly_get_u64(r);
    out->batch = fly_get_u64(r);
    if (r->failed || out->count < 1 || out->count > commands_max) {
        return fly_error_set(error, FLY_DATA_LOSS, "truncated batch header or bad count %u",
                             out->count);
    }
    if (out->wall_ms < 0 || out->wall_ms > READABLE_TIME_MAX || out->slice_ms < 0 ||
        out->slice_ms > READABLE_TIME_MAX) {
        return fly_error_set(error, FLY_DATA_LOSS, "batch has an invalid timestamp");
    }
    out->wall_ms = storable(out->wall_ms);
    if (out->slice_ms > SLICE_TIME_MAX) {
        out->slice_ms = 0; /* no slice time passes with this entry */
    }
    return FLY_OK;
}
