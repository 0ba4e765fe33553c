/*
 * sse_internal - one stream to a reader, which dash/api/sse.c keeps alive, and what it tells:
 * events (dash/api/sse_watch.c) or a log (dash/platform/sse_logs.c).
 */
#ifndef FLY_DASH_SSE_INTERNAL_H
#define FLY_DASH_SSE_INTERNAL_H

#include "dash/api/api_internal.h"
#include "dash/api/sse.h"

enum sse_phase {
    PHASE_OPENING, /* an action has it: for the first time, or again */
    PHASE_FIRST,   /* open, and not answered: a refusal comes soon and should be the status */
    PHASE_LIVE,
    PHASE_WAITING,  /* for the next try */
    PHASE_TO_CLOSE, /* no action could be had yet */
    PHASE_CLOSING,
};

struct sse_stream;

struct sse_source {
    bool ends; /* an edge may end it well; else such an end is a break */
    /* On a thread of the pool: opens st->stream, to go on from where it stood. */
    enum fly_status (*ask)(struct sse_stream *st, const struct rpc_call_options *options,
                           struct fly_error *error);
    /* Goes on with the message in hand, if there is one. False: the reader is slow, later. */
    bool (*put)(struct sse_stream *st);
    /* The edge, or the way to it, broke; NULL: nothing is to be done. */
    void (*broken)(struct sse_stream *st);
};

/* First in its source's memory, which is freed with it. */
struct sse_stream {
    struct fly_list link;
    struct sse *sse;
    const struct sse_source *source;
    uint64_t holder; /* see reserve_holder */
    bool plain;      /* text/plain instead of events */
    bool again; /* the reader was here before: a browser gives up for good on any answer but 200 */
    enum sse_phase phase;
    struct action action;
    struct actions_note note;
    struct actions_session session;
    struct rpc_stream *stream;
    struct rpc_reply reply; /* its message is in hand */
    struct failure failure; /* of the end, or of the action that ran last */

    uint64_t call_id;
    struct http_call *call; /* NULL: not begun, or the reader has gone */
    bool begun;
    bool gone;
    bool failed;      /* the action that ran last did */
    bool over;        /* it ended well before it was answered */
    int64_t wrote_ms; /* when something was written last */
    int64_t again_ms; /* FIRST, WAITING: until then */
    int64_t pause_ms;
};

struct sse {
    struct api *api;
    struct fly_list streams;
    uint32_t count;
    bool stopping;
};

/* Answers the call, sooner or later. Takes over the memory that `st` begins, of which source and
 * plain are set. */
void sse_stream_open(struct sse *sse, struct http_call *call, struct sse_stream *st);

/* Of sse_write.c; false when the reader is slow: nothing was taken then. */

bool sse_put_text(struct sse_stream *st, const char *text, size_t size);
/* Events only: a comment, or the like: whole lines. */
bool sse_put_words(struct sse_stream *st, const char *words);
/* One block: an id unless NULL, and a name with its data unless NULL (which is taken over). */
bool sse_put(struct sse_stream *st, const char *id, const char *name, json_t *data);
/* Why no more comes; in plain text only if it is not whole. */
bool sse_put_end(struct sse_stream *st, enum fly_status status, const char *message);

#endif
