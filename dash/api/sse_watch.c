/* sse_watch - GET /v1/events: an edge's Watch, each message block by block. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/output/shape.h"
#include "client/lib/output/shape_member_event.h"
#include "client/lib/watching.h"
#include "dash/api/sse_internal.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

/* How far the message in hand was written. */
enum stage { STAGE_NONE, STAGE_MEMBERS, STAGE_RESET, STAGE_VMS, STAGE_EVENTS, STAGE_PLACE };

struct watch {
    struct sse_stream st;
    struct watching watching; /* the places, and the message in hand */
    char region[API_CODE_SIZE];
    uint32_t types[SSE_TYPES_MAX];
    uint32_t type_count;
    enum stage stage;
    size_t at;
    bool gap;   /* what happened before the first cursor is not known, and not said yet */
    bool taken; /* the event at `at` was looked at and is to be written */
    char told[CURSORS_TEXT_SIZE]; /* the id written last */
};

static struct watch *watch_of(struct sse_stream *st)
{
    return FLY_CONTAINER(st, struct watch, st);
}

static enum fly_status ask(struct sse_stream *st, const struct rpc_call_options *options,
                           struct fly_error *error)
{
    Fly__V1__WatchRequest request = FLY__V1__WATCH_REQUEST__INIT;
    Fly__V1__EventType types[SSE_TYPES_MAX];
    struct watch *w = watch_of(st);
    char since[CURSORS_TEXT_SIZE];

    request.members = w->watching.members;
    for (uint32_t i = 0; i < w->type_count; i++) {
        types[i] = (Fly__V1__EventType)w->types[i];
    }
    (void)cursors_format(&w->watching.places, since);
    request.since = since;
    request.region = w->region;
    request.types = types;
    request.n_types = w->type_count;
    return rpc_stream_open(&st->stream, st->session.session.channel, &rpc_edge_watch, &request.base,
                           options, error);
}

static void broken(struct sse_stream *st)
{
    struct watch *w = watch_of(st);

    w->gap = w->gap || w->watching.places.count == 0;
}

static bool put_reset(struct watch *w, uint32_t tag, const char *reason, size_t vms, bool continues)
{
    char slice[8];

    (void)snprintf(slice, sizeof slice, "%06x", tag & 0xffffff);
    return sse_put(&w->st, NULL, "reset",
                   json_pack("{s:o,s:o,s:I,s:o*}", "slice",
                             tag != 0 ? json_string(slice) : json_null(), "reason",
                             shape_text(reason), "vms", (json_int_t)vms, "continues",
                             continues ? json_true() : NULL));
}

/* With the id of its place, unless that is what was said last. */
static bool put_event(struct watch *w, const Fly__V1__Event *event)
{
    char cursor[CURSORS_TEXT_SIZE];

    (void)watching_cursor(&w->watching, cursor);
    if (!sse_put(&w->st, cursor[0] != '\0' ? cursor : NULL, "change", shape_event(event, NULL))) {
        return false;
    }
    (void)fly_copy_string(w->told, sizeof w->told, cursor);
    return true;
}

static bool put_place(struct watch *w)
{
    char cursor[CURSORS_TEXT_SIZE];

    (void)watching_cursor(&w->watching, cursor);
    if (cursor[0] == '\0' || strcmp(cursor, w->told) == 0) {
        return true;
    }
    if (!sse_put(&w->st, cursor, NULL, NULL)) {
        return false;
    }
    (void)fly_copy_string(w->told, sizeof w->told, cursor);
    return true;
}

static bool put_events(struct watch *w)
{
    const Fly__V1__WatchReply *message = w->watching.message;

    for (; w->at < message->n_events; w->at++) {
        const Fly__V1__Event *event = message->events[w->at];
        /* looked at once: its place is behind it from then on */
        w->taken = w->taken || watching_take(&w->watching, event);
        if (w->taken && !put_event(w, event)) {
            return false;
        }
        w->taken = false;
    }
    return true;
}

static bool put_message(struct watch *w, const Fly__V1__WatchReply *message)
{
    w->watching.message = message;
    if (w->stage == STAGE_NONE) {
        if (message->members_reset &&
            !sse_put(&w->st, NULL, "members", shape_members_reset(message))) {
            return false;
        }
        w->stage = STAGE_MEMBERS;
        w->at = 0;
    }
    if (w->stage == STAGE_MEMBERS) {
        for (; w->at < message->n_members; w->at++) {
            if (!sse_put(&w->st, NULL, "member", shape_member_event(message->members[w->at]))) {
                return false;
            }
        }
        w->stage = STAGE_RESET;
    }
    if (w->stage == STAGE_RESET) {
        if ((message->reset || message->n_vms > 0) &&
            !put_reset(w, watching_reset_slice(&w->watching), message->reset_reason, message->n_vms,
                       message->cursor[0] == '\0')) {
            return false;
        }
        w->stage = STAGE_VMS;
        w->at = 0;
    }
    if (w->stage == STAGE_VMS) {
        for (; w->at < message->n_vms; w->at++) {
            if (!sse_put(&w->st, NULL, "present", api_vm(message->vms[w->at]))) {
                return false;
            }
        }
        w->stage = STAGE_EVENTS;
        w->at = 0;
        w->taken = false;
    }
    if (w->stage == STAGE_EVENTS) {
        if (!put_events(w)) {
            return false;
        }
        watching_taken(&w->watching);
        w->stage = STAGE_PLACE;
    }
    if (w->stage == STAGE_PLACE && !put_place(w)) {
        return false;
    }
    w->stage = STAGE_NONE;
    return true;
}

static bool put(struct sse_stream *st)
{
    struct watch *w = watch_of(st);

    w->gap = w->gap && !put_reset(w, 0, "connection lost before the first cursor", 0, false);
    return !w->gap && (st->reply.message == NULL ||
                       put_message(w, (const Fly__V1__WatchReply *)st->reply.message));
}

void sse_watch(struct sse *sse, struct http_call *call, const struct sse_query *query)
{
    static const struct sse_source source = {.ask = ask, .put = put, .broken = broken};
    struct watch *w = calloc(1, sizeof *w);
    struct fly_error error = {.text = ""};

    FLY_CHECK(w != NULL);
    if (watching_init(&w->watching, &w->st.session.session, query->since, w->region, 0, &error) !=
        FLY_OK) {
        api_refuse(call, &(struct api_refusal){.status = 400,
                                               .code = "CURSOR_INVALID",
                                               .message = error.text,
                                               .hint = "use the cursor from an event's id: field"});
        free(w);
        return;
    }
    (void)fly_copy_string(w->region, sizeof w->region, query->region);
    memcpy(w->types, query->types, sizeof w->types);
    w->type_count = query->type_count;
    w->watching.members = query->members;
    w->st.source = &source;
    sse_stream_open(sse, call, &w->st);
}
