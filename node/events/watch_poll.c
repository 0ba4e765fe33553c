#include "node/events/watch_poll.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum {
    WAIT_DEFAULT_MS = 20000,
    MARGIN_MAX_MS = 500,    /* the reply leaves this long before the call's deadline */
    FULL_BYTES = 256 << 10, /* one more batch still fits a frame */
};

struct watch_poll *watch_poll_create(const struct rpc_call *call, int64_t now_ms)
{
    const Fly__V1__EventsRequest *q = (const Fly__V1__EventsRequest *)rpc_call_request(call);
    const int64_t deadline_ms = rpc_call_deadline_ms(call);
    const int64_t tenth_ms = (deadline_ms - now_ms) / 10;
    const int64_t latest_ms = deadline_ms - (tenth_ms < MARGIN_MAX_MS ? tenth_ms : MARGIN_MAX_MS);
    struct watch_poll *poll = calloc(1, sizeof *poll);

    FLY_CHECK(poll != NULL);
    poll->until_ms = now_ms + (q->wait_ms != 0 ? q->wait_ms : WAIT_DEFAULT_MS);
    if (deadline_ms != 0 && latest_ms < poll->until_ms) {
        poll->until_ms = latest_ms;
    }
    return poll;
}

void watch_poll_destroy(struct watch_poll *poll)
{
    if (poll != NULL) {
        free(poll->packed);
        free(poll);
    }
}

static uint8_t *extend(struct watch_poll *poll, size_t size)
{
    uint8_t *grown = realloc(poll->packed, poll->size + size);

    FLY_CHECK(grown != NULL);
    poll->packed = grown;
    poll->size += size;
    return grown + poll->size - size;
}

bool watch_poll_add_events(struct watch_poll *poll, struct fly_bytes packed)
{
    if (poll->full) {
        return false;
    }
    memcpy(extend(poll, packed.size), packed.data, packed.size);
    poll->full = poll->size >= FULL_BYTES;
    return true;
}

bool watch_poll_add_members(struct watch_poll *poll, const Fly__V1__WatchReply *members)
{
    if (poll->size > 0) {
        return false;
    }
    (void)fly__v1__watch_reply__pack(members,
                                     extend(poll, fly__v1__watch_reply__get_packed_size(members)));
    return true;
}

bool watch_poll_add_snapshot(struct watch_poll *poll, const Fly__V1__WatchReply *part,
                             const struct watch_slice *unfinished)
{
    Fly__V1__WatchReply copy = *part;

    if (poll->size > 0) {
        return false;
    }
    copy.cursor = (char *)protobuf_c_empty_string;
    (void)fly__v1__watch_reply__pack(&copy,
                                     extend(poll, fly__v1__watch_reply__get_packed_size(&copy)));
    poll->full = true;
    poll->unfinished = unfinished;
    return true;
}

bool watch_poll_ready(const struct watcher *w, int64_t now_ms)
{
    return w->poll->size > 0 || now_ms >= w->poll->until_ms || (w->from_now && w->tell);
}

void watch_poll_reply(const struct watcher *w)
{
    const struct watch_poll *poll = w->poll;
    Fly__V1__EventsReply *collected = fly__v1__events_reply__unpack(NULL, poll->size, poll->packed);
    struct poll_cursor cursor = {.after = 0};
    char text[POLL_CURSOR_TEXT_SIZE];
    char members[MEMBERS_CURSOR_SIZE];

    FLY_CHECK(collected != NULL);
    for (const struct watch_slice *ws = w->slices; ws < w->slices + w->slice_count; ws++) {
        if (ws->incarnation != 0) {
            (void)cursors_put(&cursor.places,
                              (struct cursor){ws->tag, ws->incarnation, ws->next - 1});
        }
    }
    if (poll->unfinished != NULL) {
        const struct watch_slice *ws = poll->unfinished;
        cursor.snapshot = (struct cursor){ws->tag, ws->reset_incarnation, ws->reset_next - 1};
        cursor.after = ws->reset_after;
    }
    poll_cursor_format(&cursor, text);
    Fly__V1__EventsReply reply = *collected;
    reply.cursor = text;
    reply.reset_continues = poll->unfinished != NULL;
    if (w->members.is_wanted) {
        watch_members_format(&w->members, members);
        reply.members_cursor = members;
    }
    rpc_call_reply(w->call, &reply.base);
    fly__v1__events_reply__free_unpacked(collected, NULL);
}
