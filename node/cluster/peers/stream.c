/*
 * stream - one slice's events as whoever reads them sees them: see streams.h.
 */
#include <string.h>

#include "node/cluster/peers/streams.h"

uint64_t streams_source(const struct node_id *id)
{
    uint64_t source = 0;

    memcpy(&source, id->bytes, sizeof source);
    return source;
}

void stream_begin(struct stream *st, uint64_t incarnation, uint64_t last)
{
    if (st->incarnation != incarnation || st->news > last + 1) {
        st->news = last + 1;
    }
    st->incarnation = incarnation;
    st->resets++;
    retain_start(&st->retain, last);
}

void stream_leave(struct stream *st, int64_t now_ms)
{
    if (st->local) {
        st->local = false;
        follow_resume(&st->follow, st->incarnation, st->retain.last);
        follow_moved(&st->follow, now_ms);
    }
}

bool stream_told(const struct stream *st)
{
    return st->local || st->follow.incarnation != 0;
}

void stream_range(const struct stream *st, uint64_t *first, uint64_t *last)
{
    *first = retain_first(&st->retain);
    *last = st->retain.last;
}

bool stream_event(const struct stream *st, uint64_t seq, struct event *out)
{
    struct fly_bytes body = retain_at(&st->retain, seq);
    struct fly_error error;

    return body.size > 0 &&
           event_decode(body.data, body.size, st->tag, st->incarnation, out, &error) == FLY_OK;
}

bool stream_live(const struct stream *st, int64_t now_ms)
{
    return st->local || follow_live(&st->follow, now_ms);
}
