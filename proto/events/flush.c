#include "proto/events/flush.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/events/event_parts.h"

void flush_init(struct flush *f, int64_t interval_ms, uint64_t last, int64_t now_ms)
{
    FLY_CHECK(interval_ms >= 0);
    *f = (struct flush){
        .interval_ms = interval_ms,
        .last = last,
        .published = last,
        .flushed_ms = now_ms - interval_ms,
        .spoken_ms = now_ms - FLUSH_HEARTBEAT_MS,
    };
}

void flush_note(struct flush *f, uint64_t last)
{
    FLY_CHECK(last >= f->last);
    f->last = last;
}

void flush_hasten(struct flush *f, int64_t ms)
{
    f->spoken_ms -= ms;
}

int64_t flush_deadline(const struct flush *f)
{
    int64_t heartbeat = f->spoken_ms + FLUSH_HEARTBEAT_MS;
    int64_t flush = f->flushed_ms + f->interval_ms;

    return f->last > f->published && flush < heartbeat ? flush : heartbeat;
}

enum flush_kind flush_next(struct flush *f, int64_t now_ms, uint64_t *from, uint64_t *to)
{
    *from = f->published + 1;
    *to = f->last;
    if (f->last > f->published && now_ms >= f->flushed_ms + f->interval_ms) {
        f->published = f->last;
        f->flushed_ms = now_ms;
        f->spoken_ms = now_ms;
        return FLUSH_EVENTS;
    }
    if (now_ms >= f->spoken_ms + FLUSH_HEARTBEAT_MS) {
        *to = f->published; /* with a long interval: what waits is not missing yet */
        f->spoken_ms = now_ms;
        return FLUSH_HEARTBEAT;
    }
    return FLUSH_NOTHING;
}

size_t flush_message(const struct flush_source *source, uint64_t from, uint64_t to, uint8_t *out,
                     size_t max, uint64_t *end)
{
    uint8_t head[EVENT_HEAD_BYTES_MAX];
    size_t size = EVENT_HEAD_BYTES_MAX; /* bodies first: their number decides the head's size */
    uint64_t seq = from;

    FLY_CHECK(from >= 1 && from <= to && max >= EVENT_HEAD_BYTES_MAX + EVENT_PLAIN_BYTES_MAX);
    for (; seq <= to && seq - from < EVENT_RANGE_MAX; seq++) {
        struct fly_bytes body = source->body(source->user, seq);
        if (body.size == 0 || body.size > max - size) {
            break;
        }
        memcpy(out + size, body.data, body.size);
        size += body.size;
    }
    if (seq == from) {
        return 0;
    }
    *end = seq - 1;
    size_t head_size = event_head_encode(source->slice, source->incarnation, from, *end, head);
    size -= EVENT_HEAD_BYTES_MAX;
    memmove(out + head_size, out + EVENT_HEAD_BYTES_MAX, size);
    memcpy(out, head, head_size);
    return head_size + size;
}

bool flush_run(struct flush *f, const struct flush_source *source, int64_t now_ms,
               uint8_t out[static FLUSH_MESSAGE_BYTES],
               void (*send)(void *user, struct fly_bytes message), void *user)
{
    uint64_t from = 0;
    uint64_t to = 0;
    const enum flush_kind kind = flush_next(f, now_ms, &from, &to);

    for (bool more = kind != FLUSH_NOTHING; more; more = from++ < to) {
        size_t size = kind == FLUSH_EVENTS
                          ? flush_message(source, from, to, out, FLUSH_MESSAGE_BYTES, &from)
                          : 0;
        if (size == 0) { /* also of events that are gone already: readers see the gap, and ask */
            size = event_heartbeat_encode(source->slice, source->incarnation, to, out);
            from = to;
        }
        send(user, (struct fly_bytes){.data = out, .size = size});
    }
    return kind == FLUSH_HEARTBEAT;
}
