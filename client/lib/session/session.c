#include "client/lib/session/session.h"

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/lib/session/attempts.h"
#include "client/lib/session/outcome.h"
#include "client/lib/session/session_distance.h"
#include "client/lib/session/session_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/model/cause.h"

enum {
    PAUSE_FIRST_MS = 50,
    TRY_MIN_MS = 200, /* a call's share of the time, with several edges */
};

static atomic_bool connecting;
static atomic_bool was_sent; /* some request left this process */

/* A call being waited for: `done` runs on an nng thread, the waiter polls the eventfd. */
struct waiter {
    int fd;
    struct rpc_reply reply;
};

static int make_eventfd(void)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);

    FLY_CHECK(fd >= 0);
    return fd;
}

bool session_idle(void)
{
    return atomic_load(&connecting) && !atomic_load(&was_sent);
}

void session_init(struct session *session, const char *addr, const char *token)
{
    uint64_t seed = 0;

    *session = (struct session){
        .addr = addr, .token = token, .stop_fd = -1, .user_until_ms = session_user_deadline()};
    FLY_CHECK(getrandom(&seed, sizeof seed, 0) == (ssize_t)sizeof seed);
    fly_rng_seed(&session->rng, seed);
    FLY_CHECK(getrandom(&session->trace, sizeof session->trace, 0) ==
              (ssize_t)sizeof session->trace);
    session_prepare_interrupts();
}

void session_init_beside(struct session *session, const struct session *other)
{
    *session = *other;
    session->way = NULL;
    session->channel = NULL;
    session->news = NULL;
    session->hello = NULL;
}

void session_trace(struct session *session, const struct frame_trace *trace)
{
    session->trace = *trace;
    session->span_given = true;
}

struct rpc_call_options session_options(const struct session *session, int64_t timeout_ms)
{
    struct rpc_call_options options = {
        .timeout_ms = timeout_ms, .trace = session->trace, .metadata = session->metadata};

    if (!session->span_given) {
        FLY_CHECK(getrandom(options.trace.span_id, sizeof options.trace.span_id, 0) ==
                  (ssize_t)sizeof options.trace.span_id);
    }
    return options;
}

void session_fini(struct session *session)
{
    session_disconnect(session);
    if (session->hello != NULL) {
        fly__v1__hello_reply__free_unpacked(session->hello, NULL);
    }
    session->hello = NULL;
}

static enum fly_status fail(struct failure *failure, enum fly_status status, const char *message)
{
    *failure = (struct failure){.status = status, .connected = false};
    (void)fly_copy_string(failure->message, sizeof failure->message, message);
    return status;
}

/* All addresses of the list that have one now; those that are there already stay where they are. */
static enum fly_status resolve(struct session *session, struct failure *failure)
{
    const char *at = session->addr;
    char one[ADDRESS_URL_SIZE];
    enum fly_status status = FLY_OK;

    while (address_next(&at, one)) {
        char urls[ADDRESS_URLS_MAX][ADDRESS_URL_SIZE];
        struct fly_error error = {0};
        size_t count = 0;
        enum fly_status resolved = address_resolve(one, urls, &count, &error);
        for (size_t i = 0; i < count; i++) {
            (void)choices_add(&session->choices, urls[i]);
        }
        if (resolved != FLY_OK) {
            failure_fini(failure);
            status = fail(failure, resolved, error.text);
        }
    }
    return session->choices.count > 0 ? FLY_OK : status;
}

enum fly_status session_connect(struct session *session, int64_t timeout_ms,
                                struct failure *failure)
{
    int64_t until = session_deadline(session, fly_clock_boot_ms() + timeout_ms);
    enum fly_status status;

    *failure = (struct failure){0};
    session_edges_take(session);
    if (session->channel != NULL) {
        if (rpc_channel_alive(session->channel)) {
            return FLY_OK;
        }
        session_disconnect(session);
        choices_next(&session->choices);
    }
    if (!session->resolved) {
        status = resolve(session, failure);
        if (status != FLY_OK) {
            return status;
        }
    }
    failure_fini(failure);
    atomic_store(&connecting, true);
    status = session_race(session, until, failure);
    atomic_store(&connecting, false);
    /* names may mean something else by then */
    session->resolved = status == FLY_OK;
    return status;
}

enum fly_status session_requires(struct session *session, enum cluster_change change,
                                 int64_t timeout_ms, struct failure *failure)
{
    char release[SOFTWARE_TEXT_SIZE];

    /* The version may have grown since this connection's hello. */
    if (session->channel != NULL && session->hello != NULL &&
        !cluster_version_has(session->hello->cluster_version, change)) {
        session_disconnect(session);
    }
    const enum fly_status status = session_connect(session, timeout_ms, failure);
    if (status != FLY_OK || cluster_version_has(session->hello->cluster_version, change)) {
        return status;
    }
    *failure = (struct failure){.status = FLY_UNAVAILABLE,
                                .reason = FLY__V1__REASON__REASON_OLDER_NODE,
                                .cause = CAUSE(NEEDS_UPGRADE),
                                .connected = true,
                                .hint = "finish the upgrade: see `flyrpc members`"};
    (void)snprintf(failure->message, sizeof failure->message, "%s needs Flylight %s on every node",
                   cluster_change_text(change),
                   software_format(cluster_change_version(change), release));
    return failure->status;
}

void session_move_on(struct session *session, struct failure *failure)
{
    bool silent = failure->status == FLY_DEADLINE_EXCEEDED;
    bool stuck = failure->reason == FLY__V1__REASON__REASON_OWNER_UNREACHABLE ||
                 failure->reason == FLY__V1__REASON__REASON_OUTCOME_UNKNOWN ||
                 failure->reason == FLY__V1__REASON__REASON_STOPPING ||
                 failure->reason == FLY__V1__REASON__REASON_OVERLOADED;
    /* a stream or call that was turned away without a word about why */
    bool leaving = failure->status == FLY_UNAVAILABLE &&
                   failure->reason == FLY__V1__REASON__REASON_NONE && failure->connected;
    bool no_edge = failure->status == FLY_UNIMPLEMENTED;

    session_edges_take(session);
    if (session->channel != NULL && session->choices.count > 1 &&
        (silent || stuck || leaving || no_edge)) {
        session_disconnect(session);
        failure->moved = true;
        if (no_edge) {
            choices_drop(&session->choices);
        } else {
            choices_next(&session->choices);
        }
    }
}

static void on_done(void *user, struct rpc_reply *reply)
{
    struct waiter *waiter = user;
    const uint64_t one = 1;

    rpc_reply_move(&waiter->reply, reply);
    /* the waiter may free itself as soon as this is read: nothing may follow */
    FLY_CHECK(write(waiter->fd, &one, sizeof one) == (ssize_t)sizeof one);
}

/* Until the call has ended; an interrupt cancels it once. The call itself bounds the time. */
static void wait_for(struct session *session, struct waiter *waiter, uint32_t id)
{
    struct pollfd fds[3] = {{.fd = waiter->fd, .events = POLLIN},
                            {.fd = session_interrupt_fd(), .events = POLLIN},
                            {.fd = session->stop_fd, .events = POLLIN}}; /* -1 is passed over */
    nfds_t watched = 3;

    for (;;) {
        int ready = poll(fds, watched, -1);
        if (ready < 0) {
            FLY_CHECK(errno == EINTR);
            continue;
        }
        if ((fds[0].revents & POLLIN) != 0) {
            uint64_t count;
            /* the read, not the poll, is what orders the reply before us */
            FLY_CHECK(read(waiter->fd, &count, sizeof count) == (ssize_t)sizeof count);
            return;
        }
        if (watched == 3 && ((fds[1].revents | fds[2].revents) & POLLIN) != 0) {
            watched = 1;
            rpc_channel_cancel(session->channel, id);
        }
    }
}

static enum fly_status call_once(struct session *session, const struct rpc_method *method,
                                 const ProtobufCMessage *request, int64_t timeout_ms,
                                 struct rpc_reply *reply, struct failure *failure)
{
    int64_t until = session_end_of(session, timeout_ms);
    struct waiter waiter = {.fd = -1};
    uint32_t id = 0;
    enum fly_status status;

    *reply = (struct rpc_reply){0};
    if (session_stopped(session)) {
        return fail(failure, FLY_CANCELLED, "interrupted");
    }
    status = session_connect(session, until - fly_clock_boot_ms(), failure);
    if (status != FLY_OK) {
        return status;
    }
    until = session_deadline(session, until);
    const bool last = until == session->limits.until_ms;
    int64_t left = until - fly_clock_boot_ms();
    if (left <= 0) {
        (void)fail(failure, FLY_DEADLINE_EXCEEDED, "the deadline passed before the call was sent");
        failure->connected = true;
        if (last && session->limits.answers > 0) {
            session_say_time_over(session, failure);
        }
        return FLY_DEADLINE_EXCEEDED;
    }
    if (session->choices.count > 1) {
        /* Over a long distance, another edge costs a connection too, and is no faster. */
        const int64_t move_ms = 2 * session->connect_ms;
        const int64_t least_ms =
            TRY_MIN_MS + (move_ms > session->allowance_ms ? move_ms : session->allowance_ms);
        left = left / 2 > least_ms ? left / 2 : left < least_ms ? left : least_ms;
    }
    waiter.fd = make_eventfd();
    const struct rpc_call_options options = session_options(session, left);
    status = rpc_channel_start(session->channel, method, request, &options, on_done, &waiter, &id);
    if (status != FLY_OK) {
        (void)fail(failure, status, "the connection to the edge was lost");
        failure->connected = true;
    } else {
        atomic_store(&was_sent, true);
        wait_for(session, &waiter, id);
        *reply = waiter.reply;
        status = reply->status;
        if (status != FLY_OK) {
            failure_from_reply(failure, reply);
            session_weigh(session, failure);
            status = failure->status;
        } else {
            status = session_count_answer(session, reply, failure);
        }
    }
    (void)close(waiter.fd);
    if (status == FLY_DEADLINE_EXCEEDED && last && session->limits.answers > 0) {
        session_say_time_over(session, failure);
    }
    if (status != FLY_OK) {
        session_move_on(session, failure);
    }
    return status;
}

enum fly_status session_call(struct session *session, const struct rpc_method *method,
                             const ProtobufCMessage *request, int64_t timeout_ms,
                             struct rpc_reply *reply, struct failure *failure)
{
    int64_t until = session_end_of(session, timeout_ms);
    size_t others = CHOICES_MAX;
    struct failure unwanted = {0};

    failure = failure != NULL ? failure : &unwanted;
    enum fly_status status = call_once(session, method, request, timeout_ms, reply, failure);
    /* who is no edge did nothing: the next one is asked as if it had been the first */
    while (status == FLY_UNIMPLEMENTED && failure->moved && others-- > 0 &&
           fly_clock_boot_ms() < session_deadline(session, until)) {
        rpc_reply_fini(reply);
        failure_fini(failure);
        status = call_once(session, method, request, until - fly_clock_boot_ms(), reply, failure);
    }
    failure_fini(&unwanted);
    return status;
}

bool session_worth_again(const struct session *session, const struct failure *failure,
                         bool was_connected)
{
    if (session_stopped(session) || !(failure->connected || was_connected || session->patient)) {
        return false;
    }
    if (failure->reason != FLY__V1__REASON__REASON_NONE) {
        return failure->retryable && failure->reason != FLY__V1__REASON__REASON_QUOTA;
    }
    return failure->status == FLY_UNAVAILABLE ||
           (failure->status == FLY_DEADLINE_EXCEEDED && session->choices.count > 1);
}

enum fly_status session_call_again(struct session *session, const struct rpc_method *method,
                                   const ProtobufCMessage *request, int64_t timeout_ms,
                                   struct rpc_reply *reply, struct failure *failure)
{
    int64_t until = session_end_of(session, timeout_ms);
    int64_t pause_ms = PAUSE_FIRST_MS;
    bool was_connected = false;
    struct attempts attempts = {0};
    struct failure unwanted = {0};
    enum fly_status status;

    failure = failure != NULL ? failure : &unwanted;
    while ((status = session_call(session, method, request, until - fly_clock_boot_ms(), reply,
                                  failure)) != FLY_OK) {
        was_connected = was_connected || failure->connected;
        attempts_count(&attempts, method, failure);
        if (!session_worth_again(session, failure, was_connected) ||
            fly_clock_boot_ms() + pause_ms >= session_deadline(session, until) ||
            !session_pause(pause_ms)) {
            status = attempts_report(&attempts, failure);
            break;
        }
        rpc_reply_fini(reply);
        attempts_keep(&attempts, failure);
        pause_ms = pause_ms * 2 < OUTCOME_PAUSE_MAX_MS ? pause_ms * 2 : OUTCOME_PAUSE_MAX_MS;
    }
    attempts_fini(&attempts);
    failure_fini(&unwanted);
    return status;
}

bool session_pause(int64_t pause_ms)
{
    struct pollfd fd = {.fd = session_interrupt_fd(), .events = POLLIN};
    int64_t until = fly_clock_boot_ms() + pause_ms;

    for (int64_t left = pause_ms; left > 0 && !session_interrupted();
         left = until - fly_clock_boot_ms()) {
        (void)poll(&fd, 1, (int)(left < 60000 ? left : 60000));
    }
    return !session_interrupted();
}
