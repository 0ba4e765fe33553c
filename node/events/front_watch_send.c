/*
 * front_watch_send - the messages of a watch, each with the watcher's own cursor. A poll collects
 * them instead.
 */
#include <stdio.h>
#include <string.h>

#include "node/events/front_watch_parts.h"
#include "node/events/watch_poll.h"
#include "proto/base/varint.h"

enum { REPLY_CURSOR = 2 << 3 | 2 };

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
    struct cursors all;

    all.count = 0; /* clearing all entries would cost each message of each watcher 8 KiB */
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
    at += fly_varint_put(at, size);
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
void watch_send_cursor(struct watcher *w)
{
    Fly__V1__WatchReply reply = FLY__V1__WATCH_REPLY__INIT;
    char cursor[CURSORS_TEXT_SIZE];

    (void)cursor_of(w, NULL, 0, 0, cursor);
    reply.cursor = cursor;
    if (cursor[0] != '\0') {
        (void)send_message(w, &reply);
    }
}

bool watch_send_with_cursor(struct watcher *w, const Fly__V1__WatchReply *content)
{
    Fly__V1__WatchReply reply = *content;
    char cursor[CURSORS_TEXT_SIZE];

    (void)cursor_of(w, NULL, 0, 0, cursor);
    reply.cursor = cursor;
    return send_message(w, &reply);
}

bool watch_send_members(struct watcher *w, const Fly__V1__WatchReply *members)
{
    return w->poll != NULL ? watch_poll_add_members(w->poll, members)
                           : watch_send_with_cursor(w, members);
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
