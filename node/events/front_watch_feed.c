/*
 * front_watch_feed - where a watcher stands in each slice, and what it gets next.
 */
#include <stdlib.h>

#include "node/cluster/peers/slice_wire.h"
#include "node/events/feature_state.h"
#include "node/events/front_watch_parts.h"
#include "node/events/watch_poll.h"
#include "proto/base/check.h"

enum {
    WATCH_UNTOLD_MAX = 1024, /* events that a filter left out: then the cursor is told */
    WATCH_RANGE_MS = 1000,   /* LATEST: a range that is older goes on with what is new */
};

_Static_assert((int)STREAMS_MAX <= (int)CURSORS_MAX, "a cursor names every slice");

void watch_reserve(struct watcher *w, uint32_t count)
{
    const uint32_t room = count < CURSORS_MAX ? count : CURSORS_MAX;

    if (room > w->slice_room) {
        w->slices = realloc(w->slices, room * sizeof *w->slices);
        FLY_CHECK(w->slices != NULL);
        w->slice_room = room;
    }
}

/* A turn mostly asks for the slices in their order, so the search begins at the last result. */
struct watch_slice *watch_slice_of(struct watcher *w, uint32_t tag)
{
    for (uint32_t i = 0; i < w->slice_count; i++) {
        if (w->slices[w->found].tag == tag) {
            return &w->slices[w->found];
        }
        w->found = w->found + 1 < w->slice_count ? w->found + 1 : 0;
    }
    if (w->slice_count == w->slice_room) {
        return NULL;
    }
    struct watch_slice *ws = &w->slices[w->slice_count++];
    *ws = (struct watch_slice){.tag = tag, .mode = WATCH_WAIT, .waited = w->begun};
    return ws;
}

/* --- the slice that is hosted here --- */

static void reset_here(struct watcher *w, struct watch_slice *ws, struct owner *owner)
{
    const struct slice_totals *sum = slice_totals(owner_state(owner));
    const struct vm_query query = {.region = w->filter.region, .after = ws->reset_after};
    struct vm_message *vms = calloc(WATCH_BATCH_MAX, sizeof *vms);
    Fly__V1__Vm *pointers[WATCH_BATCH_MAX];
    struct found_vm *live = NULL;
    size_t count = front_find_vms(owner_state(owner), &query, WATCH_BATCH_MAX + 1, &live);
    size_t shown = 0;

    FLY_CHECK(vms != NULL);
    for (; shown < count && shown < WATCH_BATCH_MAX; shown++) {
        struct vm vm;
        FLY_CHECK(owner_vm_at(owner, live[shown].slot, &vm));
        vm_message_fill(&vms[shown], &vm);
        pointers[shown] = &vms[shown].pb;
    }
    watch_send_reset(w, ws, sum->incarnation, sum->seq, pointers, shown,
                     shown > 0 ? live[shown - 1].number : ws->reset_after, shown == count);
    free(vms);
    free(live);
}

/* --- forgotten slices --- */

/* Marks a slice in a cursor whose watcher knows of its loss. Clients merge cursors, so the entry
 * cannot be dropped. The mark also keeps an edge that lags from replaying that slice. */
#define LOST_INCARNATION UINT64_MAX

/* A client may take the first slice whose cursor has moved for the subject of an empty reset, so
 * the watcher first learns of all other moves. */
static void flush_cursor(struct watcher *w)
{
    if (!w->tell && w->untold == 0) {
        return;
    }
    if (w->poll != NULL) {
        w->poll->until_ms = 0;
        w->blocked = true;
    } else {
        watch_send_cursor(w);
    }
}

/* This asks `seen`, because a node that has restarted keeps no stream of a forgotten slice. */
static void reset_lost_slices(const struct front *f, struct watcher *w)
{
    for (struct watch_slice *ws = w->slices; ws < w->slices + w->slice_count && !w->blocked; ws++) {
        const bool interrupts =
            w->poll != NULL && w->poll->resumed != 0 && w->poll->resumed != ws->tag;
        bool forgotten = false;
        (void)seen_find(f->config.seen, ws->tag, NULL, NULL, &forgotten);
        if (!forgotten || ws->incarnation == LOST_INCARNATION || interrupts) {
            continue;
        }
        flush_cursor(w);
        if (!w->blocked) {
            watch_start_reset(ws, "the slice was declared lost");
            watch_send_reset(w, ws, LOST_INCARNATION, 0, NULL, 0, 0, true);
        }
    }
}

/* --- turns --- */

/* Where a watch begins in a slice that its cursor does not name. The ring may hold what happened
 * long before this node heard of the slice: for history, and not for who waits for news. */
static uint64_t first_seq(const struct watcher *w, const struct watch_slice *ws,
                          const struct stream *st)
{
    if (!w->from_now || (ws->waited && st->founded_ms >= w->began_ms)) {
        return 1; /* it came after the cursor, or after the watch began */
    }
    return ws->waited ? st->news : st->retain.last + 1;
}

/* What others say of a slice is enough for a watch that begins behind it. Any other one may have to
 * begin with the slice's first event, which only the owner can tell: a cursor that named the slice
 * before that would be behind events that nobody was shown. */
static bool can_begin(const struct watcher *w, const struct watch_slice *ws,
                      const struct stream *st)
{
    return stream_told(st) || (w->from_now && !ws->waited);
}

void watch_place(struct watcher *w, struct watch_slice *ws, const struct stream *st)
{
    uint64_t first = 0;
    uint64_t last = 0;

    if (ws->incarnation == LOST_INCARNATION) {
        return;
    }
    if (st->incarnation == 0 || (ws->incarnation == 0 && !can_begin(w, ws, st))) {
        ws->waited = true;
        return;
    }
    stream_range(st, &first, &last);
    if (ws->incarnation == 0) {
        ws->next = first_seq(w, ws, st);
        ws->incarnation = st->incarnation;
        w->tell = true;
    }
    bool same = ws->incarnation == st->incarnation;
    if (same && ws->next >= first && ws->next <= last + 1) {
        ws->mode = WATCH_LIVE;
    } else if (!st->local) {
        ws->mode = WATCH_CATCHUP;
    } else if (!same) {
        watch_start_reset(ws, "the slice was recreated after the cursor was issued");
    } else if (ws->next > last + 1) {
        watch_start_reset(ws, "the cursor is ahead of the slice's log: some events were lost");
    } else {
        watch_start_reset(ws, "the events after the cursor are no longer kept");
    }
}

/* --- pace: periods of the clock, so that those of one pace are told together --- */

static int64_t period_of(const struct watcher *w, int64_t now_ms)
{
    return now_ms / w->pace_ms;
}

static int64_t period_end(const struct watcher *w)
{
    return (w->told_period + 1) * w->pace_ms;
}

void watch_due_at(struct front *f, int64_t ms)
{
    events_state(f)->watch_due_ms =
        ms < events_state(f)->watch_due_ms ? ms : events_state(f)->watch_due_ms;
}

/* How far the range goes that is told now. Of LATEST it is told whole before the next begins, so
 * that all who are told it share one reading of the ring; but who reads slowly does not go on with
 * what has become old. */
static uint64_t range_end(const struct watcher *w, struct watch_slice *ws, uint64_t last,
                          int64_t now_ms)
{
    if (!w->filter.latest) {
        return last;
    }
    if (ws->next > ws->range_to || ws->range_to > last || now_ms - ws->range_ms >= WATCH_RANGE_MS) {
        ws->range_to = last;
        ws->range_ms = now_ms;
    }
    return ws->range_to;
}

static void send_live(struct front *f, struct watcher *w, struct watch_slice *ws,
                      const struct stream *st, int64_t now_ms)
{
    uint64_t first = 0;
    uint64_t last = 0;

    stream_range(st, &first, &last);
    if (ws->incarnation != st->incarnation || ws->next < first || ws->next > last + 1) {
        ws->mode = WATCH_WAIT;
        return;
    }
    if (ws->next > last) {
        return;
    }
    uint64_t to = range_end(w, ws, last, now_ms);
    while (!w->blocked && ws->next <= to) {
        (void)watch_send_batch(
            w, ws, watch_batch_of(events_state(f)->batches, st, &w->filter, ws->next, to));
    }
    w->told_period = period_of(w, now_ms);
    w->behind = w->behind || ws->next <= last;
}

/* A local slice without a leader, or in quarantine, may be an old copy. */
static bool readable(const struct front *f, const struct stream *st)
{
    const struct owner *owner = st->local ? router_owner(f->config.router, st->tag) : NULL;

    return !st->local || (owner != NULL && owner_quarantined(owner) == NULL);
}

/* `gated`: it was told events in this period of its pace already. */
static void feed_slice(struct front *f, struct watcher *w, struct watch_slice *ws,
                       const struct stream *st, bool gated, int64_t now_ms)
{
    struct owner *owner = st->local ? router_owner(f->config.router, st->tag) : NULL;

    if (ws->asking || !readable(f, st)) {
        w->behind = true;
        return;
    }
    if (ws->mode == WATCH_WAIT) {
        watch_place(w, ws, st);
    }
    while (ws->mode == WATCH_RESET && owner != NULL && !w->blocked) {
        if (ws->reset_next != 0 && ws->reset_incarnation != st->incarnation) {
            watch_start_reset(ws, "the slice was recreated");
        }
        reset_here(w, ws, owner);
    }
    if (ws->mode == WATCH_WAIT) {
        watch_place(w, ws, st);
    }
    if (ws->mode == WATCH_LIVE && gated) {
        watch_due_at(f, period_end(w));
    } else if (ws->mode == WATCH_LIVE) {
        send_live(f, w, ws, st, now_ms);
    } else if (ws->mode == WATCH_CATCHUP && now_ms < ws->ask_ms) {
        ws->mode = WATCH_WAIT; /* the ring may have it before the owner is asked again */
    } else if (ws->mode == WATCH_CATCHUP) {
        watch_ask_catchup(f, w, ws, now_ms);
    } else if (ws->mode == WATCH_RESET && owner == NULL && now_ms >= ws->ask_ms) {
        watch_ask_reset(f, w, ws, now_ms);
    }
    w->behind = w->behind || ws->mode != WATCH_LIVE || gated;
    if (!ws->asking && now_ms < ws->ask_ms && ws->mode != WATCH_LIVE) {
        watch_due_at(f, ws->ask_ms);
    }
}

/* The slice that a poll serves alone, until its owner fails to answer once; NULL: none. A poll ends
 * with its first events, so live slices would otherwise starve a slice that needs its owner. */
static const struct watch_slice *lagging_slice(struct front *f, struct watcher *w)
{
    const struct watch_slice *found = NULL;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        struct watch_slice *ws =
            st->forgotten || !readable(f, st) ? NULL : watch_slice_of(w, st->tag);
        if (ws != NULL && ws->mode == WATCH_WAIT) {
            watch_place(w, ws, st);
        }
        if (ws != NULL && (ws->mode == WATCH_CATCHUP || ws->mode == WATCH_RESET) &&
            ws->ask_ms == 0 && (found == NULL || ws->tag == w->poll->resumed)) {
            found = ws;
        }
    }
    return found;
}

/* Begins behind the slice that filled the reader's window: a busy one must not starve the others.
 */
static void feed_slices(struct front *f, struct watcher *w, bool gated, int64_t now_ms)
{
    uint32_t count = streams_count(f->config.streams);
    uint32_t begin = w->turn;
    const struct watch_slice *only = w->poll != NULL ? lagging_slice(f, w) : NULL;

    for (uint32_t i = 0; i < count && !w->blocked; i++) {
        struct stream *st = streams_at(f->config.streams, (begin + i) % count);
        if (st->forgotten) {
            continue;
        }
        struct watch_slice *ws = watch_slice_of(w, st->tag);
        if (ws == NULL) {
            w->refused = CURSORS_TOO_MANY;
            return;
        }
        if (only == NULL || only == ws) {
            feed_slice(f, w, ws, st, gated, now_ms);
        }
        w->turn = w->blocked ? (begin + i + 1) % count : w->turn;
    }
    if (only != NULL && !only->asking) { /* the other slices are next */
        w->behind = true;
        watch_due_at(f, now_ms);
    }
}

/* `heard`: of all streams now. Most watchers have been told all that is there, or will be at the
 * end of their period: a turn must not cost more than a look at each of those. */
void watch_feed(struct front *f, struct watcher *w, uint64_t heard, int64_t now_ms)
{
    bool gated = !w->cut && w->told_period == period_of(w, now_ms);

    if (w->blocked || (!w->behind && w->heard == heard)) {
        return;
    }
    if (gated && !w->behind) {
        watch_due_at(f, period_end(w));
        return;
    }
    w->behind = false;
    w->heard = heard;
    watch_reserve(w, w->slice_count + streams_count(f->config.streams));
    reset_lost_slices(f, w);
    if (!w->blocked) {
        feed_slices(f, w, gated, now_ms);
    }
    if (w->poll == NULL && !w->blocked && (w->tell || w->untold >= WATCH_UNTOLD_MAX)) {
        watch_send_cursor(w);
    }
    w->behind = w->behind || w->blocked || w->tell;
    w->cut = w->blocked;
    w->begun = true;
}

/* Another number whenever a stream has something that it had not. */
uint64_t watch_streams_heard(const struct front *f)
{
    uint64_t heard = 0;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        heard = (heard ^ st->retain.last ^ st->resets << 48 ^ (uint64_t)st->forgotten << 40) *
                UINT64_C(0x9e3779b97f4a7c15);
        heard ^= heard >> 29;
    }
    return heard;
}
