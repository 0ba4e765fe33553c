/*
 * session_race - connects a session to the first of its edges that answers.
 *
 * Attempts begin in the order of the edges, each after its predecessor has failed or has had a head
 * start. An earlier attempt stays open meanwhile, because its edge may only be distant.
 */
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/lib/session/dial.h"
#include "client/lib/session/session_distance.h"
#include "client/lib/session/session_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    HEAD_START_MS = 1000,
    ATTEMPT_MAX_MS = 10000, /* to one of several edges */
    BLOCKING_MAX_MS = 2500, /* for an attempt that delays the next one: six long round trips */
    LAST_WORD_MS = 50,      /* for an attempt that ends at the deadline to give its own reason */
};

/* Edges are numbered from the session's current one. */
struct race {
    struct session *session;
    struct failure *failure;
    enum fly_status status;
    struct dial *dials[CHOICES_MAX];
    bool has_failed[CHOICES_MAX];
    size_t first;
    size_t count;
    size_t begun; /* attempts, with the repeated ones */
    size_t failed;
    size_t reported; /* the edge of `failure` */
    int64_t next_ms;
    int64_t until_ms;
    int wake_fd;
};

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static void describe(struct failure *failure, enum fly_status status, const char *message)
{
    failure_fini(failure);
    *failure = (struct failure){.status = status};
    (void)fly_copy_string(failure->message, sizeof failure->message, message);
}

static size_t place_of(const struct race *r, size_t edge)
{
    return (r->first + edge) % r->count;
}

/* While a silent edge keeps the race open, an edge that has refused may come back. */
static void begin_next(struct race *r, int64_t now_ms)
{
    const int64_t left_ms = r->until_ms - now_ms;
    const int64_t share_ms = r->begun + 1 < r->count && left_ms > 1 ? left_ms / 2 : left_ms;
    const size_t edge = r->begun++ % r->count;
    const struct dial_config config = {
        .session = r->session,
        .url = r->session->choices.items[place_of(r, edge)].url,
        .timeout_ms = r->count > 1 ? least(left_ms, ATTEMPT_MAX_MS) : left_ms,
        .blocking_ms = r->count > 1 ? least(share_ms, BLOCKING_MAX_MS) : left_ms,
        .wake_fd = r->wake_fd};

    if (r->dials[edge] == NULL) {
        r->dials[edge] = dial_begin(&config);
    }
    /* An attempt that has blocked still needs its head start, for HELLO. */
    r->next_ms = fly_clock_boot_ms() + least(share_ms, HEAD_START_MS);
}

/* An edge that has just started has the last word only while it is there. */
static void give_up_early(struct session *session, const char *url)
{
    if (strcmp(session->early, url) == 0) {
        session->early[0] = '\0';
    }
}

/* A failure closes the new connection. */
static enum fly_status take_hello(struct session *session, struct failure *failure)
{
    const struct fly_bytes packed = rpc_channel_hello(session->channel);
    Fly__V1__HelloReply *hello = fly__v1__hello_reply__unpack(NULL, packed.size, packed.data);

    if (hello == NULL) {
        describe(failure, FLY_INTERNAL, "the edge's HELLO is not a HelloReply");
    } else if (session_refuses_edge(hello, failure)) {
        fly__v1__hello_reply__free_unpacked(hello, NULL);
    } else {
        fly__v1__hello_reply__free_unpacked(session->hello, NULL);
        session->hello = hello;
        session->hello_boot_ms = fly_clock_boot_ms();
        session->allowance_ms = session_allowance_ms(session->connect_ms, hello->distance_ms);
        choices_tell(&session->choices, hello->edges, hello->n_edges);
        session_edges_follow(session);
        return FLY_OK;
    }
    session_disconnect(session);
    return failure->status;
}

/* True: the edge has accepted the session, or has refused it as any other would. */
static bool settle(struct race *r, size_t edge)
{
    struct session *session = r->session;
    const int64_t age_ms = dial_age_ms(r->dials[edge]);
    struct failure failure = {0};

    session->choices.at = place_of(r, edge);
    enum fly_status status = dial_take(r->dials[edge], session, &failure);
    dial_destroy(r->dials[edge]);
    r->dials[edge] = NULL;
    const bool refused = status != FLY_OK && session_is_answer(session, &failure);
    status = status == FLY_OK ? take_hello(session, &failure) : status;
    const bool decides = status == FLY_OK || refused; /* too old an edge counts as unreachable */
    if (decides || edge >= r->reported) {
        failure_fini(r->failure);
        *r->failure = failure;
        r->status = status;
        r->reported = edge;
    } else {
        failure_fini(&failure);
    }
    if (decides) {
        return true;
    }
    if (status != FLY_DEADLINE_EXCEEDED || age_ms >= HEAD_START_MS) {
        give_up_early(session, choices_url(&session->choices));
    }
    r->failed += r->has_failed[edge] ? 0 : 1;
    r->has_failed[edge] = true;
    if (edge + 1 == r->begun && r->begun < r->count) {
        r->next_ms = 0;
    }
    session->choices.at = r->first;
    return false;
}

static void fail(struct race *r, enum fly_status status, const char *message)
{
    describe(r->failure, status, message);
    r->status = status;
}

/* An attempt to a distant edge outlasts the race's deadline, but not the user's. */
static int64_t latest_ms(const struct race *r)
{
    const int64_t user_until_ms = r->session->user_until_ms;

    if (user_until_ms == 0) {
        return INT64_MAX;
    }
    return (user_until_ms > r->until_ms ? user_until_ms : r->until_ms) + LAST_WORD_MS;
}

static void wait_for_news(const struct race *r, bool is_open)
{
    const int64_t now_ms = fly_clock_boot_ms();
    struct pollfd fds[] = {{.fd = r->wake_fd, .events = POLLIN},
                           {.fd = session_interrupt_fd(), .events = POLLIN},
                           {.fd = r->session->stop_fd, .events = POLLIN}};
    const int64_t due_ms = now_ms < r->until_ms || !is_open ? r->next_ms : latest_ms(r);
    const int64_t wait_ms = due_ms > now_ms ? least(due_ms - now_ms, INT_MAX) : 0;
    eventfd_t count = 0;

    (void)poll(fds, FLY_ARRAY_COUNT(fds), (int)wait_ms);
    (void)eventfd_read(r->wake_fd, &count);
}

/* False: the race is over. */
static bool step(struct race *r)
{
    const int64_t now_ms = fly_clock_boot_ms();
    bool is_open = false;

    if (session_stopped(r->session)) {
        fail(r, FLY_CANCELLED, "interrupted");
        return false;
    }
    if (now_ms >= r->next_ms && now_ms < r->until_ms) {
        begin_next(r, now_ms);
    }
    for (size_t edge = 0; edge < r->count; edge++) {
        if (r->dials[edge] != NULL && dial_has_ended(r->dials[edge]) && settle(r, edge)) {
            return false;
        }
        is_open = is_open || r->dials[edge] != NULL;
    }
    if (r->failed == r->count) {
        return false;
    }
    if (fly_clock_boot_ms() >= (is_open ? latest_ms(r) : r->until_ms)) {
        fail(r, FLY_DEADLINE_EXCEEDED, "the edge did not answer in time");
        return false;
    }
    wait_for_news(r, is_open);
    return true;
}

enum fly_status session_race(struct session *session, int64_t until_ms, struct failure *failure)
{
    struct race r = {.session = session,
                     .failure = failure,
                     .status = FLY_UNAVAILABLE,
                     .first = session->choices.at,
                     .count = session->choices.count,
                     .until_ms = until_ms,
                     .wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};

    FLY_CHECK(r.wake_fd >= 0);
    while (r.count > 0 && step(&r)) {
    }
    for (size_t edge = 0; edge < r.count; edge++) {
        if (r.dials[edge] != NULL && dial_age_ms(r.dials[edge]) >= HEAD_START_MS) {
            give_up_early(session, dial_url(r.dials[edge]));
        }
        dial_destroy(r.dials[edge]);
    }
    (void)close(r.wake_fd);
    return r.status;
}
