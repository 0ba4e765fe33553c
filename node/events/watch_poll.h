/*
 * watch_poll - Edge.Events: a watcher whose messages are collected into one reply.
 *
 * A reply holds either events of any slices, or one part of one slice's snapshot.
 */
#ifndef FLY_NODE_EVENTS_WATCH_POLL_H
#define FLY_NODE_EVENTS_WATCH_POLL_H

#include "node/events/front_watch_parts.h"
#include "proto/events/poll_cursor.h"

struct watch_poll {
    int64_t until_ms; /* boot clock: then the reply has only a cursor */
    uint8_t *packed;  /* WatchReply messages without cursors, concatenated */
    size_t size;
    bool full;
    uint32_t resumed;                     /* the slice whose snapshot the request continues */
    const struct watch_slice *unfinished; /* the reply holds a part of its snapshot, not the last */
};

struct watch_poll *watch_poll_create(const struct rpc_call *call, int64_t now_ms);
/* NULL is fine. */
void watch_poll_destroy(struct watch_poll *poll);

/* Both return false if the reply has no room, and then change nothing. */
bool watch_poll_add_events(struct watch_poll *poll, struct fly_bytes packed);
bool watch_poll_add_members(struct watch_poll *poll, const Fly__V1__WatchReply *members);
bool watch_poll_add_snapshot(struct watch_poll *poll, const Fly__V1__WatchReply *part,
                             const struct watch_slice *unfinished);

/* Whether the watcher's call should be answered now. */
bool watch_poll_ready(const struct watcher *w, int64_t now_ms);
/* Answers the call. */
void watch_poll_reply(const struct watcher *w);

#endif
