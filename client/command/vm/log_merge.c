#include "client/command/vm/log_merge.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/lib/logs.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"
#include "proto/base/time.h"

enum {
    CONNECT_MS = 5000,
    RETRY_MS = 300,
    TICK_MS = 100,
    SILENT_MS = 2000, /* a follower waits this long for a log's older lines, to keep the order */
};

struct source {
    struct log_origin origin;
    struct rpc_stream *stream;
    uint64_t next; /* the offset after `text` */
    uint32_t last_lines;
    bool caught_up; /* the lines from before have been read, so the stream follows */
    bool ended;
    bool doubted;
    int64_t heard_ms;
    int64_t failing_since_ms; /* 0: the last attempt succeeded */
    int64_t retry_ms;
    char *text; /* received; the bytes from `at` to `size` are not delivered yet */
    size_t at;
    size_t size;
};

struct log_merge {
    struct log_merge_config config;
    struct session session; /* its own, because other calls may close the command's connection */
    int64_t patience_ms;
    int changed;            /* eventfd: a stream has news */
    struct source *sources; /* those that have not ended, in order of start */
    size_t count;
    char (*known)[VMID_TEXT_SIZE];
    size_t known_count;
    size_t open_count;
    bool refused;
    struct failure failure;
};

struct log_merge *log_merge_create(const struct command *command,
                                   const struct log_merge_config *config)
{
    struct log_merge *m = calloc(1, sizeof *m);

    FLY_CHECK(m != NULL);
    m->config = *config;
    m->patience_ms = command->timeout_ms;
    m->changed = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    FLY_CHECK(m->changed >= 0);
    session_init(&m->session, command->session.addr, command->session.token);
    session_trace(&m->session, &command->trace);
    m->session.ca_pem = command->session.ca_pem;
    return m;
}

static void close_stream(struct log_merge *m, struct source *s)
{
    if (s->stream != NULL) {
        rpc_stream_close(s->stream);
        s->stream = NULL;
        m->open_count--;
    }
}

void log_merge_destroy(struct log_merge *m)
{
    for (size_t i = 0; i < m->count; i++) {
        close_stream(m, &m->sources[i]);
        free(m->sources[i].text);
    }
    session_fini(&m->session);
    failure_fini(&m->failure);
    (void)close(m->changed);
    free(m->sources);
    free(m->known);
    free(m);
}

static bool is_known(const struct log_merge *m, const char *vm)
{
    for (size_t i = m->known_count; i > 0; i--) {
        if (strcmp(m->known[i - 1], vm) == 0) {
            return true;
        }
    }
    return false;
}

void log_merge_add(struct log_merge *m, const struct log_origin *origin, bool whole)
{
    for (size_t i = 0; i < m->count; i++) {
        if (strcmp(m->sources[i].origin.vm, origin->vm) == 0) {
            m->sources[i].doubted = false;
        }
    }
    if (is_known(m, origin->vm)) {
        return;
    }
    m->known = reallocarray(m->known, m->known_count + 1, sizeof m->known[0]);
    m->sources = reallocarray(m->sources, m->count + 1, sizeof m->sources[0]);
    FLY_CHECK(m->known != NULL && m->sources != NULL);
    memcpy(m->known[m->known_count++], origin->vm, sizeof origin->vm);
    size_t at = m->count++;
    for (; at > 0 && m->sources[at - 1].origin.started_ms > origin->started_ms; at--) {
        m->sources[at] = m->sources[at - 1];
    }
    m->sources[at] = (struct source){.origin = *origin,
                                     .next = whole ? 0 : m->config.since,
                                     .last_lines = whole ? 0 : m->config.last_lines};
}

void log_merge_doubt(struct log_merge *m)
{
    for (size_t i = 0; i < m->count; i++) {
        m->sources[i].doubted = true;
    }
}

size_t log_merge_count(const struct log_merge *m)
{
    return m->known_count;
}

static bool is_dormant(const struct source *s)
{
    return s->doubted && s->failing_since_ms != 0 && s->stream == NULL;
}

size_t log_merge_active(const struct log_merge *m)
{
    size_t count = 0;

    for (size_t i = 0; i < m->count; i++) {
        count += !is_dormant(&m->sources[i]);
    }
    return count;
}

struct failure *log_merge_failure(struct log_merge *m)
{
    return m->failure.status != FLY_OK ? &m->failure : NULL;
}

/* --- streams --- */

/* Consumes `failure`. */
static void fail(struct log_merge *m, struct source *s, struct failure *failure)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const enum fly_status status = failure->status;
    const bool refused = status == FLY_PERMISSION_DENIED || status == FLY_UNAUTHENTICATED;

    if (m->open_count == 0) {
        session_move_on(&m->session, failure);
    }
    s->failing_since_ms = s->failing_since_ms != 0 ? s->failing_since_ms : now_ms;
    s->retry_ms = now_ms + RETRY_MS;
    s->ended = status == FLY_NOT_FOUND || refused ||
               (!m->config.follow && now_ms - s->failing_since_ms >= m->patience_ms);
    if (s->ended && status != FLY_NOT_FOUND && !m->refused) {
        failure_fini(&m->failure);
        m->failure = *failure;
        m->refused = refused;
    } else {
        failure_fini(failure);
    }
}

static void on_changed(void *user)
{
    const struct log_merge *m = user;

    (void)eventfd_write(m->changed, 1);
}

/* False: no edge is reachable. */
static bool open_stream(struct log_merge *m, struct source *s)
{
    Fly__V1__LogsRequest request = FLY__V1__LOGS_REQUEST__INIT;
    struct failure failure = {0};
    struct fly_error error = {0};

    if (m->session.channel != NULL && !rpc_channel_alive(m->session.channel)) {
        for (size_t i = 0; i < m->count; i++) {
            close_stream(m, &m->sources[i]);
        }
    }
    if (m->open_count == 0 && session_connect(&m->session, CONNECT_MS, &failure) != FLY_OK) {
        fail(m, s, &failure);
        return false;
    }
    const struct rpc_call_options options = session_options(&m->session, 0);
    request.vm = s->origin.vm;
    request.since = s->next;
    request.last_lines = s->last_lines;
    request.follow = s->caught_up;
    const enum fly_status status = rpc_stream_open(&s->stream, m->session.channel, &rpc_edge_logs,
                                                   &request.base, &options, &error);
    if (status != FLY_OK) {
        s->stream = NULL;
        (void)failure_set(&failure, status, error.text);
        fail(m, s, &failure);
        return true;
    }
    m->open_count++;
    s->heard_ms = fly_clock_boot_ms();
    rpc_stream_watch(s->stream, on_changed, m);
    return true;
}

static void open_streams(struct log_merge *m)
{
    const int64_t now_ms = fly_clock_boot_ms();

    for (size_t i = 0; i < m->count && m->open_count < LOG_MERGE_OPEN_MAX; i++) {
        struct source *s = &m->sources[i];
        if (s->stream == NULL && !s->ended && !is_dormant(s) && s->retry_ms <= now_ms &&
            !open_stream(m, s)) {
            return;
        }
    }
}

static void take_text(struct source *s, const Fly__V1__LogsReply *page)
{
    /* after a gap, the rest of an incomplete line no longer exists */
    const size_t held = page->next - page->text.len == s->next ? s->size - s->at : 0;
    char *text = malloc(held + page->text.len + 1);

    FLY_CHECK(text != NULL);
    if (held > 0) {
        memcpy(text, s->text + s->at, held);
    }
    if (page->text.len > 0) {
        memcpy(text + held, page->text.data, page->text.len);
    }
    free(s->text);
    s->text = text;
    s->at = 0;
    s->size = held + page->text.len;
    s->text[s->size] = '\0';
    s->next = page->next;
    s->last_lines = 0;
    s->failing_since_ms = 0;
    s->heard_ms = fly_clock_boot_ms();
}

static void take_end(struct log_merge *m, struct source *s, const struct rpc_reply *reply)
{
    struct failure failure = {0};

    close_stream(m, s);
    if (reply->status != FLY_OK) {
        failure_from_reply(&failure, reply);
        fail(m, s, &failure);
        return;
    }
    s->ended = s->caught_up || !m->config.follow;
    s->caught_up = true;
    s->last_lines = 0;
    s->failing_since_ms = 0;
    (void)eventfd_write(m->changed, 1);
}

static bool has_line(const struct source *s)
{
    const size_t left = s->size - s->at;

    return left >= LOGS_LINE_MAX || (left > 0 && memchr(s->text + s->at, '\n', left) != NULL);
}

/* Reads only up to the next line, so that the stream's window bounds the memory. */
static void receive(struct log_merge *m, struct source *s)
{
    enum rpc_next next = RPC_NEXT_MESSAGE;

    while (s->stream != NULL && next != RPC_NEXT_NOTHING && !has_line(s)) {
        struct rpc_reply reply;
        next = rpc_stream_next(s->stream, 0, &reply);
        if (next == RPC_NEXT_MESSAGE) {
            take_text(s, (const Fly__V1__LogsReply *)reply.message);
        } else if (next == RPC_NEXT_END) {
            take_end(m, s, &reply);
        }
        rpc_reply_fini(&reply);
    }
}

/* --- lines --- */

/* Whether the source has no line yet, but may soon have one that is older than those of others. */
static bool is_awaited(const struct log_merge *m, const struct source *s)
{
    if (s->ended || s->caught_up || s->failing_since_ms != 0) {
        return false;
    }
    if (s->stream == NULL) {
        return m->open_count < LOG_MERGE_OPEN_MAX;
    }
    return !m->config.follow || fly_clock_boot_ms() - s->heard_ms < SILENT_MS;
}

/* NULL: no line can be delivered now. Lines begin with their time. */
static struct source *earliest(struct log_merge *m)
{
    struct source *first = NULL;
    bool waits = false;

    for (size_t i = 0; i < m->count; i++) {
        struct source *s = &m->sources[i];
        receive(m, s);
        if (!has_line(s)) {
            waits = waits || is_awaited(m, s);
        } else if (first == NULL ||
                   strncmp(s->text + s->at, first->text + first->at, FLY_TIME_TEXT_SIZE - 1) < 0) {
            first = s;
        }
    }
    return waits ? NULL : first;
}

static void put_line(const struct log_merge *m, struct source *s)
{
    static char line[LOGS_LINE_MAX + 1];
    const size_t left = s->size - s->at < LOGS_LINE_MAX ? s->size - s->at : LOGS_LINE_MAX;
    const char *end = memchr(s->text + s->at, '\n', left);
    const size_t size = end != NULL ? (size_t)(end - (s->text + s->at)) : left;

    memcpy(line, s->text + s->at, size);
    line[size] = '\0';
    s->at += size + (end != NULL);
    m->config.put(m->config.user, &s->origin, line, size, s->next - (s->size - s->at));
}

static void drop_ended(struct log_merge *m)
{
    size_t kept = 0;

    for (size_t i = 0; i < m->count; i++) {
        if (m->sources[i].ended) {
            free(m->sources[i].text);
        } else {
            m->sources[kept++] = m->sources[i];
        }
    }
    m->count = kept;
}

bool log_merge_run(struct log_merge *m, int64_t time_ms)
{
    const int64_t until_ms = fly_clock_boot_ms() + time_ms;
    struct pollfd changed = {.fd = m->changed, .events = POLLIN};
    eventfd_t ignored = 0;

    for (;;) {
        (void)eventfd_read(m->changed, &ignored);
        open_streams(m);
        const size_t was_open = m->open_count;
        for (struct source *s = earliest(m); s != NULL; s = earliest(m)) {
            put_line(m, s);
            if (fly_clock_boot_ms() >= until_ms || session_interrupted()) {
                break;
            }
        }
        drop_ended(m);
        if (!fly_program_flush() || fly_program_unread() || session_interrupted() || m->refused) {
            return false;
        }
        if (log_merge_active(m) == 0 || fly_clock_boot_ms() >= until_ms) {
            return true;
        }
        (void)poll(&changed, 1, m->open_count < was_open ? 0 : TICK_MS);
    }
}
