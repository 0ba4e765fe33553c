/*
 * watch_members - tells watchers of the members, as this edge's gossip sees them.
 *
 * The edge keeps its log of changes (core/member_log.h) in memory, from its start.
 */
#ifndef FLY_NODE_EVENTS_WATCH_MEMBERS_H
#define FLY_NODE_EVENTS_WATCH_MEMBERS_H

#include "node/server/handler.h"
#include "node/server/pool.h"

enum { MEMBERS_CURSOR_SIZE = 33 };

struct watcher;

/* Where a watcher stands among the changes of the members. */
struct members_place {
    bool is_wanted;
    uint64_t log; /* a random id, so that no other edge or process continues from here; 0: none */
    uint64_t next;
};

/* Checks the user's scope, and reads a poll's `members_since`. False: refused here. */
bool watch_members_admit(struct front *f, const struct front_request *in, bool is_wanted,
                         const char *since, struct members_place *out);
void watch_members_format(const struct members_place *place, char out[static MEMBERS_CURSOR_SIZE]);
/* Notes what gossip has changed. Call it in each turn, before the watchers are fed. */
void watch_members_turn(struct front *f, struct owner_now now);
/* False: the watcher cannot take the message now. */
typedef bool members_send(struct watcher *w, const Fly__V1__WatchReply *members);
void watch_members_feed(struct front *f, struct watcher *w, members_send *deliver,
                        struct owner_now now);
/* Fills in the field `members` of a page of the history. */
void watch_members_tell_past(const struct front *f, const Fly__V1__HistoryRequest *q,
                             Fly__V1__HistoryReply *reply, struct pool *pool);

#endif
