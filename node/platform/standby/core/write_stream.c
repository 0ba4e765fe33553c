#include "node/platform/standby/core/write_stream.h"

static bool is_batching(const struct write_stream *s)
{
    return s->phase == STREAM_FIRST_BATCH || s->phase == STREAM_SECOND_BATCH;
}

static void continue_alone(struct write_stream *s)
{
    s->phase = STREAM_ALONE;
    s->waived = s->queued;
}

bool write_stream_begin(struct write_stream *s, uint64_t id, int64_t now_ms)
{
    if (s->phase != STREAM_ALONE || id == 0) {
        return false;
    }
    s->id = id;
    s->phase = STREAM_FIRST_BATCH;
    s->confirmed = s->queued;
    s->heard_ms = now_ms;
    return true;
}

bool write_stream_is_connected(const struct write_stream *s)
{
    return s->phase != STREAM_ALONE && s->phase != STREAM_BROKEN;
}

uint64_t write_stream_queue(struct write_stream *s, uint64_t bytes)
{
    s->queued += bytes;
    return s->queued;
}

uint64_t write_stream_queue_flush(struct write_stream *s, uint64_t bytes)
{
    s->queued += bytes;
    if (s->phase == STREAM_ALONE || is_batching(s)) {
        s->waived = s->queued;
    }
    return s->queued;
}

void write_stream_close_batch(struct write_stream *s)
{
    if (is_batching(s)) {
        s->batch_end = s->queued;
        s->phase = s->phase == STREAM_FIRST_BATCH ? STREAM_SECOND_BATCH : STREAM_ENTERING;
    }
}

bool write_stream_confirm(struct write_stream *s, uint64_t position, int64_t now_ms)
{
    if (!write_stream_is_connected(s) || position < s->confirmed || position > s->queued) {
        return false;
    }
    s->confirmed = position;
    s->heard_ms = now_ms;
    if (s->phase == STREAM_ENTERING && position >= s->batch_end) {
        s->phase = STREAM_LIVE;
    }
    return true;
}

bool write_stream_admits_write(const struct write_stream *s, uint64_t position)
{
    return !write_stream_is_connected(s) || position <= s->confirmed + STREAM_WINDOW_BYTES;
}

bool write_stream_releases_flush(const struct write_stream *s, uint64_t position)
{
    return position <= s->confirmed || position <= s->waived;
}

bool write_stream_is_overdue(const struct write_stream *s, bool program_waits, int64_t now_ms)
{
    const bool is_urgent = program_waits || s->phase == STREAM_LIVE;

    return write_stream_is_connected(s) &&
           now_ms - s->heard_ms >= (is_urgent ? STREAM_PATIENCE_MS : STREAM_JOIN_PATIENCE_MS);
}

void write_stream_break(struct write_stream *s)
{
    if (s->phase == STREAM_LIVE) {
        s->phase = STREAM_BROKEN;
    } else if (s->phase != STREAM_BROKEN) {
        continue_alone(s);
    }
}

void write_stream_end(struct write_stream *s, uint64_t id)
{
    if (id == s->id) {
        continue_alone(s);
    }
}

void write_stream_waive(struct write_stream *s, uint64_t position)
{
    if (s->phase == STREAM_BROKEN && position > s->waived && position <= s->queued) {
        s->waived = position;
    }
}

Fly__V1__StandbyStreamState write_stream_state(const struct write_stream *s)
{
    if (s->phase == STREAM_ALONE) {
        return STREAM_STATE(NONE);
    }
    if (s->phase == STREAM_BROKEN) {
        return STREAM_STATE(BROKEN);
    }
    return s->phase == STREAM_LIVE ? STREAM_STATE(LIVE) : STREAM_STATE(JOINING);
}

bool write_stream_pauses_programs(Fly__V1__StandbyStreamState state, int64_t heard_ms,
                                  int64_t now_ms)
{
    return (state == STREAM_STATE(LIVE) || state == STREAM_STATE(BROKEN)) &&
           now_ms - heard_ms >= STREAM_SILENCE_MS;
}
