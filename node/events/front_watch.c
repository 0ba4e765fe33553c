/*
 * front_watch - a watch is a stream of replies that follows every slice's numbered events (DESIGN
 * 6).
 *
 * In each slice a watcher stands before one seq and gets every event from there on, in order, or is
 * told `reset` with what lives now. It is never skipped: one that does not read is blocked until it
 * does. Events come from this node's ring. Whoever stands anywhere else (before it, beyond it: a
 * cursor of another edge that heard more, in another log) is a question for the slice's owner,
 * whose word counts: this node's picture may be behind. When the owner's retention has passed the
 * watcher by too, it is reset and told so. Where it stands it is told too while nothing happens: a
 * message with a cursor and nothing else.
 *
 *   WAIT ──known──▶ LIVE ◀──caught up── CATCHUP ──below──▶ RESET ──told all──▶ LIVE
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/events/feature_state.h"
#include "node/events/front_watch_parts.h"
#include "node/events/watch.h"
#include "node/events/watch_poll.h"
#include "proto/base/check.h"

enum {
    WATCH_UNTOLD_MAX = 1024,      /* events that a filter left out: then the cursor is told */
    WATCH_RANGE_MS = 1000,        /* LATEST: a range that is older goes on with what is new */
    WATCHERS_OF_USERS_MAX = 1280, /* on an edge; FRONT_WATCHERS_MAX is the limit of one user */
    WATCHERS_WITH_ADMINS_MAX = 1536,
    WATCH_QUIET_S =
        10, /* proxies end a silent stream, and clients cannot tell it from a dead one */
    REPLY_CURSOR = 2 << 3 | 2,
};

static void watcher_free(struct front *f, struct watcher *w)
{
    fly_list_drop(&w->link);
    events_state(f)->watcher_count--;
    watch_poll_destroy(w->poll);
    free(w->slices);
    free(w);
}

static void watch_end(struct front *f, struct watcher *w, enum fly_status status, const char *text)
{
    struct rpc_call *call = w->call;

    rpc_call_set_user(call, NULL);
    watcher_free(f, w);
    rpc_call_fail(call, status, text, (struct fly_bytes){.size = 0});
}

void front_watch_stop(struct front *f, enum fly_status status, const char *text)
{
    while (!fly_list_empty(&events_state(f)->watchers)) {
        watch_end(f, FLY_CONTAINER(events_state(f)->watchers.next, struct watcher, link), status,
                  text);
    }
}

static void front_watch_cancel(struct front *f, const struct front_request *in)
{
    if (rpc_call_user(in->call) != NULL) {
        watch_end(f, rpc_call_user(in->call), FLY_CANCELLED, "cancelled");
    }
}

static void front_watch_writable(struct front *f, const struct front_request *in)
{
    (void)f;
    if (rpc_call_user(in->call) != NULL) {
        struct watcher *w = rpc_call_user(in->call);
        w->blocked = false;
    }
}

static struct watch_slice *slice_of(struct watcher *w, uint32_t tag)
{
    for (uint32_t i = 0; i < w->slice_count; i++) {
        if (w->slices[i].tag == tag) {
            return &w->slices[i];
        }
    }
    if (w->slice_count == CURSORS_MAX) {
        return NULL;
    }
    struct watch_slice *ws = &w->slices[w->slice_count++];
    *ws = (struct watch_slice){.tag = tag, .mode = WATCH_WAIT, .waited = w->begun};
    return ws;
}

bool watch_types(struct rpc_call *call, const Fly__V1__EventType *types, size_t count,
                 uint64_t *out)
{
    size_t unknown = 0;

    *out = 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t type = (uint32_t)types[i];
        unknown += type == 0 || type >= 64;
        *out |= type > 0 && type < 64 ? UINT64_C(1) << type : 0;
    }
    if (unknown > 0) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "types: %zu unknown event types", unknown);
    }
    return unknown == 0;
}

/* False: refused here. */
static bool read_filter(struct rpc_call *call, const Fly__V1__WatchRequest *q,
                        struct watch_filter *out)
{
    struct refusal r;

    if (!watch_types(call, q->types, q->n_types, &out->types)) {
        return false;
    }
    out->latest = q->policy == FLY__V1__WATCH_POLICY__WATCH_LATEST_PER_OBJECT;
    if (q->pace_ms > WATCH_PACE_MAX_MS) {
        refusal_set(&r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "pace_ms: %u is more than %d", q->pace_ms, WATCH_PACE_MAX_MS);
    } else if (!out->latest && q->policy != FLY__V1__WATCH_POLICY__WATCH_EVERY_EVENT) {
        refusal_set(&r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "policy: unknown value %d", (int)q->policy);
    } else {
        return true;
    }
    refusal_send(call, &r);
    return false;
}

static void refuse_cursor(struct rpc_call *call, const char *text)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_CURSOR_INVALID, false,
                 "pass the cursor exactly as `flyrpc watch` printed it", "'%.64s' %s", text,
                 cursors_fault(text));
}

static struct watcher *watcher_create(struct front *f, const struct front_request *in,
                                      const struct watch_filter *filter,
                                      const struct cursors *since)
{
    struct watcher *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->call = in->call;
    w->id = ++events_state(f)->watcher_next_id;
    w->filter = *filter;
    w->pace_ms = WATCH_PACE_MS;
    w->began_ms = in->now.wall_ms;
    w->behind = true;
    w->slices = calloc(CURSORS_MAX, sizeof *w->slices);
    FLY_CHECK(w->slices != NULL);
    for (uint32_t i = 0; i < since->count; i++) {
        struct watch_slice *ws = slice_of(w, since->at[i].slice);
        ws->incarnation = since->at[i].incarnation;
        ws->next = since->at[i].seq + 1;
    }
    w->from_now = since->count == 0;
    fly_list_append(&events_state(f)->watchers, &w->link);
    w->tenant = peer_tenant(rpc_call_peer(in->call));
    events_state(f)->watcher_count++;
    rpc_call_set_user(in->call, w);
    return w;
}

/* False: refused here. */
static bool has_room(struct front *f, struct rpc_call *call)
{
    struct events_state *s = events_state(f);
    const struct gate_peer *user = front_user(call);
    const uint32_t max =
        (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ? WATCHERS_WITH_ADMINS_MAX : WATCHERS_OF_USERS_MAX;
    uint32_t own = 0;

    if (s->watcher_count < FRONT_WATCHERS_MAX) {
        return true;
    }
    const uint64_t tenant = peer_tenant(rpc_call_peer(call));
    for (struct fly_list *at = s->watchers.next; at != &s->watchers; at = at->next) {
        own += FLY_CONTAINER(at, struct watcher, link)->tenant == tenant;
    }
    const bool by_user = own >= FRONT_WATCHERS_MAX;
    if (!by_user && s->watcher_count < max) {
        return true;
    }
    front_refuse(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, true,
                 "close some watches, or use another edge",
                 "the limit of %u watchers is reached for %s on this edge", by_user ? own : max,
                 by_user ? user->subject : "all users");
    return false;
}

/* False: refused here. */
static bool watcher_admit(struct front *f, struct rpc_call *call, const Fly__V1__WatchRequest *q,
                          struct watch_filter *filter)
{
    const struct catalog_region *region = NULL;

    /* Who resumes was told elsewhere that there is such a region; this edge may yet hear of it. */
    bool resumes = q->since[0] != '\0' && strlen(q->region) < FLY_REGION_SIZE;
    if (q->region[0] != '\0' && !resumes && (region = front_region(f, call, q->region)) == NULL) {
        return false;
    }
    if (q->region[0] != '\0' && region == NULL) {
        region = catalog_region_find(f->config.catalog, q->region);
    }
    (void)fly_copy_string(filter->region, sizeof filter->region,
                          region != NULL ? region->code : q->region);
    return has_room(f, call) && read_filter(call, q, filter);
}

static void front_watch(struct front *f, const struct front_request *in)
{
    const Fly__V1__WatchRequest *q = in->message;
    struct watch_filter filter = {.types = 0};
    struct cursors since = {.count = 0};
    struct members_place members;

    if (!watcher_admit(f, in->call, q, &filter) ||
        !watch_members_admit(f, in, q->members, "", &members)) {
        return;
    }
    if (q->since[0] != '\0' && !cursors_parse(q->since, &since)) {
        refuse_cursor(in->call, q->since);
        return;
    }
    struct watcher *w = watcher_create(f, in, &filter, &since);
    w->members = members;
    if (filter.latest && q->pace_ms > WATCH_PACE_MS) {
        w->pace_ms = q->pace_ms;
    }
}

static void front_events(struct front *f, const struct front_request *in)
{
    const Fly__V1__EventsRequest *q = in->message;
    Fly__V1__WatchRequest watch = FLY__V1__WATCH_REQUEST__INIT;
    struct watch_filter filter = {.types = 0};
    struct poll_cursor since;
    struct members_place members;

    watch.since = q->since;
    watch.region = q->region;
    watch.types = q->types;
    watch.n_types = q->n_types;
    watch.policy = q->policy;
    if (!watcher_admit(f, in->call, &watch, &filter) ||
        !watch_members_admit(f, in, q->members, q->members_since, &members)) {
        return;
    }
    if (!poll_cursor_parse(q->since, &since)) {
        refuse_cursor(in->call, q->since);
        return;
    }
    struct watcher *w = watcher_create(f, in, &filter, &since.places);
    w->members = members;
    w->poll = watch_poll_create(in->call, in->now.boot_ms);
    w->turn = (uint32_t)fly_rng_below(&f->rng, STREAMS_MAX); /* no slice always comes first */
    if (since.after != 0) {
        struct watch_slice *ws = slice_of(w, since.snapshot.slice);
        watch_start_reset(ws, "the snapshot continues");
        ws->reset_incarnation = since.snapshot.incarnation;
        ws->reset_next = since.snapshot.seq + 1;
        ws->reset_after = since.after;
        w->poll->resumed = ws->tag;
    }
}

/* --- messages --- */

/* False: not taken now (blocked) or never (the caller is gone: on_cancel will follow; or it takes
 * only smaller messages: front_watch_turn ends it). */
static bool note_sent(struct watcher *w, enum fly_status status, bool cursor)
{
    w->blocked = status != FLY_OK;
    w->has_sent = w->has_sent || status == FLY_OK;
    if (status == FLY_INVALID_ARGUMENT) {
        w->refused = "a watch message exceeds the caller's maximum message size";
    }
    if (status == FLY_OK && cursor) {
        w->tell = false;
        w->untold = 0;
    }
    return !w->blocked;
}

static bool send_message(struct watcher *w, Fly__V1__WatchReply *reply)
{
    return note_sent(w, rpc_call_send(w->call, &reply->base), reply->cursor[0] != '\0');
}

/* The same for a poll, which added the message to its reply or not. */
static bool note_collected(struct watcher *w, bool added)
{
    w->blocked = !added || w->poll->full;
    return added;
}

/* Where the watcher stands in all slices, with `ws` at `next` of `incarnation`. */
static size_t cursor_of(const struct watcher *w, const struct watch_slice *ws, uint64_t incarnation,
                        uint64_t next, char out[static CURSORS_TEXT_SIZE])
{
    struct cursors all = {.count = 0};

    for (uint32_t i = 0; i < w->slice_count; i++) {
        const struct watch_slice *at = &w->slices[i];
        uint64_t in = at == ws ? incarnation : at->incarnation;
        uint64_t seq = at == ws ? next : at->next;
        if (in != 0) {
            (void)cursors_put(&all,
                              (struct cursor){.slice = at->tag, .incarnation = in, .seq = seq - 1});
        }
    }
    return cursors_format(&all, out);
}

bool watch_send_batch(struct watcher *w, struct watch_slice *ws, struct watch_batch *batch)
{
    char cursor[CURSORS_TEXT_SIZE];

    if (batch->count == 0) {
        w->untold += batch->next - ws->next;
        ws->next = batch->next;
        return true;
    }
    if (w->poll != NULL) {
        const struct fly_bytes events = {.data = batch->bytes, .size = batch->size};
        const bool added = note_collected(w, watch_poll_add_events(w->poll, events));
        ws->next = added ? batch->next : ws->next;
        return added;
    }
    /* the cursor is the watcher's own: it goes behind what all are told */
    size_t size = cursor_of(w, ws, ws->incarnation, batch->next, cursor);
    uint8_t *at = batch->bytes + batch->size;
    *at++ = REPLY_CURSOR;
    size_t rest = size;
    for (; rest >= 0x80; rest >>= 7) {
        *at++ = (uint8_t)(rest | 0x80);
    }
    *at++ = (uint8_t)rest;
    memcpy(at, cursor, size);
    const struct fly_bytes message = {.data = batch->bytes,
                                      .size = (size_t)(at - batch->bytes) + size};
    if (!note_sent(w, rpc_call_send_packed(w->call, message), size > 0)) {
        return false;
    }
    ws->next = batch->next;
    return true;
}

/* Where it stands: a watcher that is cut off before its first event, or whose filter leaves much
 * out, could not go on from there else. */
static void send_cursor(struct watcher *w)
{
    Fly__V1__WatchReply reply = FLY__V1__WATCH_REPLY__INIT;
    char cursor[CURSORS_TEXT_SIZE];

    (void)cursor_of(w, NULL, 0, 0, cursor);
    reply.cursor = cursor;
    if (cursor[0] != '\0') {
        (void)send_message(w, &reply);
    }
}

static bool send_with_cursor(struct watcher *w, const Fly__V1__WatchReply *content)
{
    Fly__V1__WatchReply reply = *content;
    char cursor[CURSORS_TEXT_SIZE];

    (void)cursor_of(w, NULL, 0, 0, cursor);
    reply.cursor = cursor;
    return send_message(w, &reply);
}

static bool send_members(struct watcher *w, const Fly__V1__WatchReply *members)
{
    return w->poll != NULL ? watch_poll_add_members(w->poll, members)
                           : send_with_cursor(w, members);
}

void watch_start_reset(struct watch_slice *ws, const char *reason)
{
    ws->mode = WATCH_RESET;
    ws->reset_after = 0;
    ws->reset_next = 0;
    ws->reason = reason;
}

void watch_send_reset(struct watcher *w, struct watch_slice *ws, uint64_t incarnation, uint64_t seq,
                      Fly__V1__Vm **vms, size_t count, uint64_t after, bool last)
{
    Fly__V1__WatchReply reply = FLY__V1__WATCH_REPLY__INIT;
    char cursor[CURSORS_TEXT_SIZE];
    char reason[160];
    char slice[SLICE_TEXT_SIZE];

    if (ws->reset_open && (ws->reset_next == 0 || ws->reset_incarnation != incarnation)) {
        /* The client would add the new parts to the earlier ones. It resumes from its cursor. */
        w->is_torn = w->blocked = true;
        return;
    }
    if (ws->reset_next == 0 || ws->reset_incarnation != incarnation) {
        ws->reset_incarnation = incarnation;
        ws->reset_next = seq + 1; /* what changes while the parts go out is told again as events */
    }
    slice_format(ws->tag, slice);
    (void)snprintf(reason, sizeof reason, "slice %s: %s", slice, ws->reason);
    reply.reset = true;
    reply.reset_continues = !last;
    reply.reset_reason = reason;
    reply.reset_slice = slice;
    reply.n_vms = count;
    reply.vms = vms;
    if (last) { /* only who has seen all parts may go on from here */
        (void)cursor_of(w, ws, ws->reset_incarnation, ws->reset_next, cursor);
        reply.cursor = cursor;
    }
    if (w->poll != NULL
            ? !note_collected(w, watch_poll_add_snapshot(w->poll, &reply, last ? NULL : ws))
            : !send_message(w, &reply)) {
        if (ws->reset_after == 0) {
            ws->reset_next = 0; /* nothing was told: what lives then counts, not what lives now */
        }
        return;
    }
    ws->reset_after = after;
    ws->reset_open = w->poll == NULL && !last;
    if (last) {
        ws->incarnation = ws->reset_incarnation;
        ws->next = ws->reset_next;
        ws->mode = WATCH_WAIT;
    }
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

/* Older clients take the first slice whose cursor has moved for the subject of an empty reset, so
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
        send_cursor(w);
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

static void due_at(struct front *f, int64_t ms)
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
        due_at(f, period_end(w));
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
        due_at(f, ws->ask_ms);
    }
}

/* The slice that a poll serves alone, until its owner fails to answer once; NULL: none. A poll ends
 * with its first events, so live slices would otherwise starve a slice that needs its owner. */
static const struct watch_slice *lagging_slice(struct front *f, struct watcher *w)
{
    const struct watch_slice *found = NULL;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        struct watch_slice *ws = st->forgotten || !readable(f, st) ? NULL : slice_of(w, st->tag);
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
        struct watch_slice *ws = slice_of(w, st->tag);
        if (ws == NULL) {
            w->refused = "too many slices to fit in a cursor";
            return;
        }
        if (only == NULL || only == ws) {
            feed_slice(f, w, ws, st, gated, now_ms);
        }
        w->turn = w->blocked ? (begin + i + 1) % count : w->turn;
    }
    if (only != NULL && !only->asking) { /* the other slices are next */
        w->behind = true;
        due_at(f, now_ms);
    }
}

/* `heard`: of all streams now. Most watchers have been told all that is there, or will be at the
 * end of their period: a turn must not cost more than a look at each of those. */
static void feed_watcher(struct front *f, struct watcher *w, uint64_t heard, int64_t now_ms)
{
    bool gated = !w->cut && w->told_period == period_of(w, now_ms);

    if (w->blocked || (!w->behind && w->heard == heard)) {
        return;
    }
    if (gated && !w->behind) {
        due_at(f, period_end(w));
        return;
    }
    w->behind = false;
    w->heard = heard;
    reset_lost_slices(f, w);
    if (!w->blocked) {
        feed_slices(f, w, gated, now_ms);
    }
    if (w->poll == NULL && !w->blocked && (w->tell || w->untold >= WATCH_UNTOLD_MAX)) {
        send_cursor(w);
    }
    w->behind = w->behind || w->blocked || w->tell;
    w->cut = w->blocked;
    w->begun = true;
}

/* The times are whole seconds, so that many watchers share a turn. */
static void show_life(struct front *f, struct watcher *w, int64_t now_ms)
{
    const bool is_due = w->sign_ms != 0 && now_ms >= w->sign_ms;

    if (is_due && !w->has_sent && !w->blocked) {
        (void)send_with_cursor(w, &(Fly__V1__WatchReply)FLY__V1__WATCH_REPLY__INIT);
    }
    if (is_due || w->has_sent || w->sign_ms == 0) {
        w->has_sent = false;
        w->sign_ms = (now_ms / 1000 + WATCH_QUIET_S) * 1000;
    }
    due_at(f, w->sign_ms);
}

/* Another number whenever a stream has something that it had not. */
static uint64_t streams_heard(const struct front *f)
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

void front_watch_turn(struct front *f, struct owner_now now)
{
    uint64_t heard = events_state(f)->watcher_count > 0 ? streams_heard(f) : 0;

    events_state(f)->watch_due_ms = INT64_MAX;
    watch_members_turn(f, now);
    for (struct fly_list *at = events_state(f)->watchers.next; at != &events_state(f)->watchers;) {
        struct watcher *w = FLY_CONTAINER(at, struct watcher, link);
        at = at->next;
        watch_members_feed(f, w, send_members, now);
        feed_watcher(f, w, heard, now.boot_ms);
        if (w->refused != NULL) {
            watch_end(f, w, FLY_RESOURCE_EXHAUSTED, w->refused);
        } else if (w->is_torn) {
            watch_end(f, w, FLY_UNAVAILABLE, "a slice was recreated or lost during its reset");
        } else if (w->poll == NULL) {
            show_life(f, w, now.boot_ms);
        } else if (watch_poll_ready(w, now.boot_ms)) {
            rpc_call_set_user(w->call, NULL);
            watch_poll_reply(w);
            watcher_free(f, w);
        } else {
            due_at(f, w->poll->until_ms);
        }
    }
}

const struct front_method watch_methods[] = {
    {&rpc_edge_watch, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE, .cancel = front_watch_cancel,
     .writable = front_watch_writable, .handle = front_watch},
    {&rpc_edge_events, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE,
     .cancel = front_watch_cancel, .handle = front_events},
    {.method = NULL},
};
