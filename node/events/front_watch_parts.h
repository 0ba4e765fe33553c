/*
 * front_watch_parts - the insides of watching: front_watch.c (life and turns), front_watch_feed.c
 * (places), front_watch_send.c (messages), front_watch_ask.c (what owners are asked),
 * front_watch_batch.c (what many watchers are told alike).
 */
#ifndef FLY_NODE_EVENTS_FRONT_WATCH_PARTS_H
#define FLY_NODE_EVENTS_FRONT_WATCH_PARTS_H

#include "node/events/watch_members.h"
#include "node/server/handler.h"
#include "proto/events/cursors.h"

/* What a watcher wants to be told. */
struct watch_filter {
    char region[FLY_REGION_SIZE]; /* empty: all */
    uint64_t types;               /* bit 1 << type; 0: all */
    bool latest;                  /* WATCH_LATEST_PER_OBJECT */
};

bool watch_wanted(const struct watch_filter *filter, const struct event *event);
/* A request's types as a filter has them. False: refused here. */
bool watch_types(struct rpc_call *call, const Fly__V1__EventType *types, size_t count,
                 uint64_t *out);

enum watch_mode {
    WATCH_WAIT = 0, /* nothing is known of the slice yet */
    WATCH_LIVE,     /* events come from the stream's ring */
    WATCH_CATCHUP,  /* and before that from the owner's retention */
    WATCH_RESET,    /* what lives now is being told */
};

/* Where a watcher stands in one slice. */
struct watch_slice {
    uint32_t tag;
    enum watch_mode mode;
    bool waited;          /* the watch began before the slice was known */
    uint64_t incarnation; /* of `next`; 0: none */
    uint64_t next;        /* seq of the next event to send */
    uint64_t range_to;    /* LATEST: end of the range that is being told */
    int64_t range_ms;     /* and when that began */
    bool asking;          /* an owner was asked for it */
    int64_t ask_ms;       /* not before */
    uint64_t reset_after; /* RESET: VMs up to this number were sent */
    uint64_t reset_incarnation;
    uint64_t reset_next; /* where events go on after the reset; 0: its first part was not sent */
    bool reset_open;     /* a stream has had parts of a reset, but not the last one */
    const char *reason;  /* of the reset: static */
};

struct watcher {
    uint64_t tenant; /* whose limit it counts against */
    struct rpc_call *call;
    struct watch_poll *poll; /* NULL: the call is a stream */
    uint64_t id;
    struct watch_filter filter;
    struct members_place members;
    uint32_t pace_ms;           /* a slice's events go out once in this time */
    struct watch_slice *slices; /* only watch_reserve moves them */
    uint32_t slice_count;
    uint32_t slice_room;
    uint32_t found;      /* the place of the slice that was looked up last */
    bool from_now;       /* began without a cursor */
    bool begun;          /* has had its first turn */
    bool blocked;        /* until on_writable */
    bool cut;            /* blocked in the middle: then it goes on in the same period */
    bool behind;         /* something is left to be told or asked, whatever else happens */
    bool tell;           /* its cursor has a slice that it was not told of */
    uint64_t untold;     /* events that its filter left out since it was told where it stands */
    int64_t told_period; /* of pace_ms, in which it was told events last */
    uint64_t heard;      /* of all streams, when there was nothing left to be told */
    int64_t began_ms;    /* wall */
    uint32_t turn;       /* the stream that is looked at first */
    bool has_sent;       /* a message, since the last turn */
    int64_t sign_ms;     /* when a quiet stream gets a sign of life; 0: not set yet */
    bool is_torn;        /* a reset had to start again, so the stream ends */
    const char *refused; /* why it ends; NULL: it does not */
    struct fly_list link;
};

/* --- front_watch_feed.c --- */

/* Makes room for so many slices, as far as the caller's cursor can name them. */
void watch_reserve(struct watcher *w, uint32_t count);
/* Adds the slice if the watcher lacks it. NULL: there is no room. */
struct watch_slice *watch_slice_of(struct watcher *w, uint32_t tag);
uint64_t watch_streams_heard(const struct front *f);
void watch_feed(struct front *f, struct watcher *w, uint64_t heard, int64_t now_ms);
/* The watchers need a turn at that time. */
void watch_due_at(struct front *f, int64_t ms);

/* Where the watcher stands against this node's ring: sets the mode, and where it begins in a slice
 * that its cursor does not name. */
void watch_place(struct watcher *w, struct watch_slice *ws, const struct stream *st);

/* --- front_watch_send.c --- */

void watch_send_cursor(struct watcher *w);
/* Both return false if the message was not taken. */
bool watch_send_with_cursor(struct watcher *w, const Fly__V1__WatchReply *content);
bool watch_send_members(struct watcher *w, const Fly__V1__WatchReply *members);

/* A part of what lives now. `last`: no more follows. */
void watch_send_reset(struct watcher *w, struct watch_slice *ws, uint64_t incarnation, uint64_t seq,
                      Fly__V1__Vm **vms, size_t count, uint64_t after, bool last);
void watch_start_reset(struct watch_slice *ws, const char *reason);

struct watch_batch;
/* Sends the batch; the watcher stands behind it then. False: not now. */
bool watch_send_batch(struct watcher *w, struct watch_slice *ws, struct watch_batch *batch);

/* --- front_watch_ask.c --- */

void watch_ask_catchup(struct front *f, struct watcher *w, struct watch_slice *ws, int64_t now_ms);
void watch_ask_reset(struct front *f, struct watcher *w, struct watch_slice *ws, int64_t now_ms);

/* --- front_watch_batch.c --- */

/* Events as a WatchReply has them, with room behind them for a cursor. */
struct watch_batch {
    uint64_t next;  /* where whoever was told them stands */
    uint32_t count; /* events; 0: the filter left all out */
    size_t size;
    uint8_t *bytes; /* size, then WATCH_CURSOR_ROOM */
};

enum { WATCH_CURSOR_ROOM = CURSORS_TEXT_SIZE + 8 };

struct watch_batches *watch_batches_create(uint64_t seed);
void watch_batches_destroy(struct watch_batches *b);
/* What a watcher that stands at `from` of the stream is told of from..to, or of their beginning;
 * all of them are in its ring. Valid until the next call: the same place, filter and `to` get the
 * same bytes, made once. */
struct watch_batch *watch_batch_of(struct watch_batches *b, const struct stream *st,
                                   const struct watch_filter *filter, uint64_t from, uint64_t to);
/* The same of a page of at most WATCH_BATCH_MAX events that an owner replayed. */
struct watch_batch *watch_batch_of_page(struct watch_batches *b, struct event_message *page,
                                        const struct watch_filter *filter);

#endif
