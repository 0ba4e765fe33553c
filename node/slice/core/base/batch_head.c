/* batch_head - the header that every kind of log entry has, and the range of its times. */
#include "node/slice/core/base/entry.h"
#include "node/slice/core/base/slice_time.h"

static int64_t storable(int64_t ms, int64_t max_ms)
{
    return ms < 0 ? 0 : ms > max_ms ? max_ms : ms;
}

void batch_head_put(struct fly_writer *w, uint16_t count, const struct batch_head *head)
{
    fly_put_u16(w, count);
    fly_put_u64(w, (uint64_t)storable(head->wall_ms, SLICE_TIME_MAX));
    fly_put_u64(w, (uint64_t)storable(head->slice_ms, SLICE_TIME_END));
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
    if (out->wall_ms < 0 || out->wall_ms > SLICE_TIME_END || out->slice_ms < 0 ||
        out->slice_ms > SLICE_TIME_END) {
        return fly_error_set(error, FLY_DATA_LOSS, "batch has an invalid timestamp");
    }
    out->wall_ms = storable(out->wall_ms, SLICE_TIME_MAX);
    return FLY_OK;
}
