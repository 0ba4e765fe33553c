#include "client/lib/logs.h"

#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum { SLICE_OF_TIME_MS = 200, CONNECT_MS = 5000, PAUSE_FIRST_MS = 50, PAUSE_MAX_MS = 2000 };

struct reading {
    struct logs *logs;
    int64_t until_ms; /* boot; INT64_MAX: for ever */
    bool came;        /* something did, since the last pause */
    bool begun;       /* something ever did */
    bool enough;
    size_t held;
    char line[LOGS_LINE_MAX + 1]; /* that is not whole yet */
};

static void put_line(struct reading *r)
{
    r->line[r->held] = '\0';
    r->logs->put(r->logs->user, r->line, r->held);
    r->held = 0;
}

/* `since` stays behind the last whole line: what is held comes again after a break. */
static void take(struct reading *r, const Fly__V1__LogsReply *message)
{
    const char *text = (const char *)message->text.data;
    size_t size = message->text.len;
    uint64_t begin = message->next - size;

    if (begin != r->logs->since + r->held) {
        r->held = 0; /* its host has no more what lay between */
        r->logs->since = begin;
    }
    for (size_t i = 0; i < size; i++) {
        if (text[i] != '\n' && r->held < LOGS_LINE_MAX) {
            r->line[r->held++] = text[i];
            continue;
        }
        r->logs->since = begin + i + (text[i] == '\n' ? 1 : 0);
        put_line(r);
        if (text[i] != '\n') {
            r->line[r->held++] = text[i];
        }
    }
    r->logs->last_lines = 0;
    r->came = r->begun = true;
}

/* The time of a follower is no timeout, but says how long it listens. */
static int64_t allowed_until(const struct logs *logs, int64_t until_ms)
{
    return logs->follow ? until_ms : session_deadline(logs->session, until_ms);
}

static enum fly_status open_stream(struct reading *r, struct rpc_stream **out,
                                   struct failure *failure)
{
    Fly__V1__LogsRequest request = FLY__V1__LOGS_REQUEST__INIT;
    struct session *session = r->logs->session;
    int64_t left_ms = r->until_ms - fly_clock_boot_ms();
    struct fly_error error = {0};
    enum fly_status status =
        session_connect(session, left_ms < CONNECT_MS ? left_ms : CONNECT_MS, failure);

    if (status != FLY_OK) {
        return status;
    }
    const struct rpc_call_options options = session_options(session, 0);
    request.vm = (char *)(uintptr_t)r->logs->vm;
    request.since = r->logs->since;
    request.follow = r->logs->follow;
    request.last_lines = r->logs->last_lines;
    status =
        rpc_stream_open(out, session->channel, &rpc_edge_logs, &request.base, &options, &error);
    if (status != FLY_OK) {
        (void)failure_set(failure, status, error.text);
    }
    return status;
}

/* One connection's part, until the stream ends, somebody stops it or the time is over. */
static enum fly_status read_stream(struct reading *r, struct failure *failure)
{
    struct rpc_stream *stream = NULL;
    enum fly_status status = open_stream(r, &stream, failure);
    enum rpc_next next = RPC_NEXT_NOTHING;

    failure->connected = failure->connected || status == FLY_OK;
    while (status == FLY_OK && next != RPC_NEXT_END && !r->enough) {
        struct rpc_reply reply;
        next = rpc_stream_next(stream, SLICE_OF_TIME_MS, &reply);
        if (next == RPC_NEXT_MESSAGE) {
            take(r, (const Fly__V1__LogsReply *)reply.message);
        }
        if (next == RPC_NEXT_END) {
            failure_from_reply(failure, &reply);
            status = reply.status;
        } else if (session_stopped(r->logs->session)) {
            status = FLY_CANCELLED;
        } else if (fly_clock_boot_ms() >= allowed_until(r->logs, r->until_ms)) {
            status = FLY_DEADLINE_EXCEEDED;
            (void)fly_copy_string(failure->message, sizeof failure->message,
                                  "timed out before the whole log was received");
        }
        rpc_reply_fini(&reply);
        r->enough = !r->logs->more(r->logs->user);
    }
    rpc_stream_close(stream);
    failure->status = status;
    return status;
}

enum fly_status logs_read(struct logs *logs, struct failure *failure)
{
    struct reading r = {.logs = logs, .until_ms = INT64_MAX};
    int64_t begin_ms = fly_clock_boot_ms();
    int64_t pause_ms = PAUSE_FIRST_MS;
    bool was_connected = false;

    if (logs->timeout_ms != 0) {
        r.until_ms = begin_ms + logs->timeout_ms;
    }
    for (;;) {
        *failure = (struct failure){.status = FLY_OK};
        enum fly_status status = read_stream(&r, failure);
        int64_t until_ms = r.begun || logs->first_ms == 0
                               ? allowed_until(logs, r.until_ms)
                               : session_deadline(logs->session, begin_ms + logs->first_ms);
        bool over = fly_clock_boot_ms() >= until_ms;
        bool gone = r.begun && status == FLY_NOT_FOUND; /* destroyed while it was followed */
        /* the time was over while the host was listened to, not while nobody could ask it */
        bool heard = over && status == FLY_DEADLINE_EXCEEDED && failure->connected;
        if (status == FLY_OK || (logs->follow && (gone || heard))) {
            return FLY_OK;
        }
        session_move_on(logs->session, failure);
        was_connected = was_connected || failure->connected;
        if (over || !(session_worth_again(logs->session, failure, was_connected) ||
                      (status == FLY_UNIMPLEMENTED && failure->moved))) {
            return status;
        }
        pause_ms = r.came ? PAUSE_FIRST_MS : pause_ms;
        r.came = false;
        /* a last try that its own end cuts short would say less than this one */
        if (fly_clock_boot_ms() + pause_ms >= until_ms || !session_pause(pause_ms)) {
            return status;
        }
        pause_ms = pause_ms * 2 < PAUSE_MAX_MS ? pause_ms * 2 : PAUSE_MAX_MS;
        failure_fini(failure);
    }
}
