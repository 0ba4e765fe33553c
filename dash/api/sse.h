/*
 * sse - a stream of an edge as Server-Sent Events, for as long as somebody reads: GET /v1/events is
 * its Watch, GET /v1/vms/{id}/logs its Logs.
 *
 * Each has the reader's token and a connection of its own. What waits (opening, closing) is done by
 * the actions' threads; the rest on the dash's thread, when the library says that something came.
 * When its edge goes it resumes at another from where it stood; a reader that is slow stops the
 * edge, which loses nothing. Source: WHATWG HTML, 9.2.
 *
 * Events:
 *   id: CURSOR       with every event; alone where the place moved without one
 *   event: change    data: one event, as flyrpc watch --json prints it
 *   event: reset     data: {"slice", "reason", "vms"}: what lay between is gone
 *   event: present   data: one VM that lives now: `vms` of them follow a reset
 * A log:
 *   id: BYTE         behind the line: where to go on
 *   event: line      data: {"time", "from", "text"}; the first two null: not as a host writes it
 * Both:
 *   event: end       data: {"code", "message"}: the stream cannot go on; OK: that was all
 *   : still here     after SSE_KEEPALIVE_MS without any of these
 */
#ifndef FLY_DASH_SSE_H
#define FLY_DASH_SSE_H

#include "dash/http/http.h"

struct api;
struct sse;

enum { SSE_KEEPALIVE_MS = 10000, SSE_TYPES_MAX = 16 };

struct sse_query {
    const char *since; /* a cursor, or "" */
    const char *region;
    uint32_t types[SSE_TYPES_MAX];
    uint32_t type_count; /* 0: all */
    bool members;
};

/* Never NULL. */
struct sse *sse_create(struct api *api);
/* Answers the call, sooner or later, and copies. */
void sse_watch(struct sse *sse, struct http_call *call, const struct sse_query *query);
void sse_tick(struct sse *sse);
/* Ends all streams; before the actions end. */
void sse_stop(struct sse *sse);
/* After that. */
void sse_destroy(struct sse *sse);

#endif
