/* sse_logs - GET /v1/vms/{id}/logs: an edge's Logs, as plain text or line by line. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/lib/logs.h"
#include "client/lib/output/text.h"
#include "dash/api/sse_internal.h"
#include "dash/platform/sse_logs.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"

struct log {
    struct sse_stream st;
    char vm[API_VM_SIZE];
    uint64_t since; /* behind the last line that was written */
    uint32_t last_lines;
    char from[4]; /* only these lines; "": all */
    size_t at;    /* of the message in hand: so much was taken */
    size_t held;
    char line[LOGS_LINE_MAX + 1]; /* that is not whole yet */
};

static struct log *log_of(struct sse_stream *st)
{
    return FLY_CONTAINER(st, struct log, st);
}

static enum fly_status ask(struct sse_stream *st, const struct rpc_call_options *options,
                           struct fly_error *error)
{
    Fly__V1__LogsRequest request = FLY__V1__LOGS_REQUEST__INIT;
    struct log *l = log_of(st);

    request.vm = l->vm;
    request.since = l->since;
    request.last_lines = l->last_lines;
    request.follow = !st->plain;
    return rpc_stream_open(&st->stream, st->session.session.channel, &rpc_edge_logs, &request.base,
                           options, error);
}

/* Of "2026-11-21T09:30:00.123Z out hello". What is no text is shown, not sent. */
static json_t *line_json(const char *line, size_t size)
{
    static char shown[4 * LOGS_LINE_MAX + 1]; /* the dash's thread's alone */

    size = text_show(line, size, shown);
    size_t time = strcspn(shown, " ");
    size_t from = time < size ? strcspn(shown + time + 1, " ") : 0;
    size_t text = time + from + 2;

    if (text > size) {
        return json_pack("{s:n,s:n,s:s}", "time", "from", "text", shown);
    }
    return json_pack("{s:s%,s:s%,s:s}", "time", shown, time, "from", shown + time + 1, from, "text",
                     shown + text);
}

static bool is_asked_for(const struct log *l)
{
    const char *from = strchr(l->line, ' ');
    size_t size = strlen(l->from);

    return size == 0 ||
           (from != NULL && strncmp(from + 1, l->from, size) == 0 && from[size + 1] == ' ');
}

static bool put_line(struct log *l, size_t size, uint64_t behind)
{
    char id[24];

    l->line[size] = '\0';
    if (!is_asked_for(l)) {
        return true;
    }
    if (l->st.plain) {
        l->line[size] = '\n';
        return sse_put_text(&l->st, l->line, size + 1);
    }
    (void)snprintf(id, sizeof id, "%llu", (unsigned long long)behind);
    return sse_put(&l->st, id, "line", line_json(l->line, size));
}

/* Lines that are longer than `line` are cut into several. */
static bool put_lines(struct log *l, struct fly_bytes text, uint64_t begin)
{
    if (l->at == 0 && begin != l->since + l->held) {
        l->since = begin;
        l->held = 0; /* it comes again, or its host has no more what lay between */
    }
    while (l->at < text.size) {
        const char *from = (const char *)text.data + l->at;
        size_t left = text.size - l->at;
        size_t room = LOGS_LINE_MAX - l->held;
        size_t part = left < room ? left : room;
        const char *end = memchr(from, '\n', part);
        if (end != NULL) {
            part = (size_t)(end - from);
        }
        memcpy(l->line + l->held, from, part);
        size_t taken = part + (end != NULL ? 1 : 0);
        if (end == NULL && part < room) {
            l->held += part;
        } else if (put_line(l, l->held + part, begin + l->at + taken)) {
            l->held = 0;
            l->since = begin + l->at + taken;
        } else {
            return false;
        }
        l->at += taken;
    }
    l->at = 0;
    return true;
}

static bool put(struct sse_stream *st)
{
    const Fly__V1__LogsReply *message = (const Fly__V1__LogsReply *)st->reply.message;
    struct log *l = log_of(st);

    if (message == NULL) {
        return true;
    }
    struct fly_bytes text = {message->text.data, message->text.len};
    bool whole = st->plain && l->from[0] == '\0'; /* every byte as it was */
    if (!whole && !put_lines(l, text, message->next - text.size)) {
        return false;
    }
    if (whole) {
        if (!sse_put_text(st, (const char *)text.data, text.size)) {
            return false;
        }
        l->since = message->next;
    }
    l->last_lines = 0;
    return true;
}

void sse_logs(struct sse *sse, struct http_call *call, const struct sse_log *log)
{
    static const struct sse_source source = {.ends = true, .ask = ask, .put = put};
    struct log *l = calloc(1, sizeof *l);

    FLY_CHECK(l != NULL);
    (void)fly_copy_string(l->vm, sizeof l->vm, log->vm);
    l->since = log->since;
    l->last_lines = log->last_lines;
    (void)fly_copy_string(l->from, sizeof l->from, log->from);
    l->st.plain = !log->follow;
    l->st.source = &source;
    sse_stream_open(sse, call, &l->st);
}
