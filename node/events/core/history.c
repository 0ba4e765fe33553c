#include "node/events/core/history.h"

#include "proto/base/check.h"
#include "proto/base/timeline.h"

/* A clock that was behind for longer, or for more events, ends a search. */
enum { MISDATED_MAX_MS = 3600000, MISDATED_MAX = 1024 };

enum history_age history_age(const struct retain *ring, uint64_t seq, int64_t time_ms,
                             int64_t since_ms)
{
    struct event_glance earlier;

    /* An event from a boot in 1970 may have happened at any time. */
    if (time_ms >= since_ms || !timeline_is_possible(time_ms)) {
        return HISTORY_IN_PERIOD;
    }
    for (uint64_t at = seq; at > retain_first(ring) && seq - at < MISDATED_MAX; at--) {
        event_glance(retain_at(ring, at - 1), &earlier);
        if (earlier.time_ms >= since_ms) {
            return HISTORY_MISDATED;
        }
        if (earlier.time_ms < time_ms - MISDATED_MAX_MS && timeline_is_possible(earlier.time_ms)) {
            break;
        }
    }
    return HISTORY_OVER;
}

void history_begin(struct history *h, const char *machine)
{
    h->machine = machine;
    h->count = 0;
}

/* An event from a boot in 1970 is in a period only if the events after it are, so none of those is
 * passed over. */
static uint64_t seek(const struct history *h, const struct retain *ring, uint64_t from)
{
    const uint64_t seq = retain_seek(ring, from, h->machine);
    struct event_glance glance;

    if (seq == from) {
        return from;
    }
    event_glance(retain_at(ring, seq), &glance);
    return timeline_is_possible(glance.time_ms) ? seq : from;
}

static void look_at(const struct history *h, struct history_slice *s, uint64_t from)
{
    const uint64_t seq = seek(h, s->ring, from);
    struct fly_bytes body = retain_at(s->ring, seq);

    s->next.seq = 0;
    s->place = body.size > 0 || s->more ? seq : 0;
    if (body.size > 0) {
        event_glance(body, &s->next);
    }
}

uint64_t history_first(uint32_t tag, uint64_t incarnation, uint64_t last,
                       const struct cursors *before)
{
    const struct cursor *place = before != NULL ? cursors_find(before, tag) : NULL;

    return before == NULL                                       ? last
           : place != NULL && place->incarnation == incarnation ? place->seq
                                                                : 0;
}

bool history_add(struct history *h, uint32_t tag, uint64_t incarnation, const struct retain *ring,
                 uint64_t first, bool more)
{
    if (first == 0) {
        return true;
    }
    if (h->count == CURSORS_MAX) {
        return false;
    }
    struct history_slice *s = &h->slices[h->count++];
    *s = (struct history_slice){.tag = tag, .incarnation = incarnation, .ring = ring, .more = more};
    look_at(h, s, first < ring->last ? first : ring->last);
    return true;
}

/* The slice whose event comes next; h->count: none. */
static uint32_t find_newest(const struct history *h)
{
    uint32_t newest = h->count;

    for (uint32_t i = 0; i < h->count; i++) {
        const struct history_slice *s = &h->slices[i];
        if (s->next.seq != s->place) { /* it may be the newest */
            return h->count;
        }
        if (s->next.seq != 0 &&
            (newest == h->count || s->next.time_ms > h->slices[newest].next.time_ms)) {
            newest = i;
        }
    }
    return newest;
}

const struct event_glance *history_peek(const struct history *h)
{
    const uint32_t newest = find_newest(h);

    return newest < h->count ? &h->slices[newest].next : NULL;
}

bool history_next(struct history *h, struct event *out)
{
    const uint32_t newest = find_newest(h);

    if (newest == h->count) {
        return false;
    }
    struct history_slice *s = &h->slices[newest];
    if (out != NULL) {
        const struct fly_bytes body = retain_at(s->ring, s->place);
        FLY_CHECK(event_decode(body.data, body.size, s->tag, s->incarnation, out, NULL) == FLY_OK);
    }
    look_at(h, s, s->place - 1);
    return true;
}

bool history_skip_older(struct history *h, int64_t since_ms)
{
    const uint32_t newest = find_newest(h);

    if (newest == h->count) {
        return false;
    }
    struct history_slice *s = &h->slices[newest];
    const enum history_age age = history_age(s->ring, s->place, s->next.time_ms, since_ms);
    if (age == HISTORY_MISDATED) {
        look_at(h, s, s->place - 1);
    } else if (age == HISTORY_OVER) {
        s->next.seq = s->place = 0;
    }
    return age != HISTORY_IN_PERIOD;
}

void history_place(const struct history *h, struct cursors *out)
{
    out->count = 0;
    for (uint32_t i = 0; i < h->count; i++) {
        const struct history_slice *s = &h->slices[i];
        if (s->place != 0) {
            FLY_CHECK(cursors_put(
                out,
                (struct cursor){.slice = s->tag, .incarnation = s->incarnation, .seq = s->place}));
        }
    }
}
