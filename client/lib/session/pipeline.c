#include "client/lib/session/pipeline.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/lib/session/session_parts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    PIPELINE_CALLS_MAX = 64,
    PAUSE_MS = 200,
};

struct pipeline_call {
    struct pipeline *pipeline;
    uint32_t id;
    bool ahead;
    size_t bytes;
    uint64_t tag;
    size_t request_size;
    int64_t sent_ms;
    uint64_t delivered; /* the pipeline's, when the call was sent */
    bool ended;
    struct rpc_reply reply;
};

struct pipeline {
    struct pipeline_config config;
    uint32_t limit; /* the node's window */
    size_t in_flight;
    size_t first; /* in `calls`, which is a ring */
    size_t count;
    int wake_fd;
    pthread_mutex_t lock; /* of `window`, `delivered`, and each call's `ended` and `reply` */
    struct window window;
    uint64_t delivered;
    struct pipeline_call calls[PIPELINE_CALLS_MAX];
};

struct pipeline *pipeline_create(const struct pipeline_config *config)
{
    struct pipeline *p = calloc(1, sizeof *p);

    FLY_CHECK(p != NULL && pthread_mutex_init(&p->lock, NULL) == 0);
    p->config = *config;
    p->window = window_make(config->part_bytes);
    p->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    FLY_CHECK(p->wake_fd >= 0);
    return p;
}

void pipeline_destroy(struct pipeline *p)
{
    if (p != NULL) {
        pipeline_drop(p);
        (void)close(p->wake_fd);
        (void)pthread_mutex_destroy(&p->lock);
        free(p);
    }
}

void pipeline_allow(struct pipeline *p, uint32_t window)
{
    p->limit = window;
}

static struct pipeline_call *call_at(struct pipeline *p, size_t index)
{
    return &p->calls[(p->first + index) % PIPELINE_CALLS_MAX];
}

/* --- replies --- */

static void measure(struct pipeline *p, const struct pipeline_call *call,
                    const struct rpc_reply *reply)
{
    if (reply->status == FLY_OK) {
        p->delivered += call->request_size + protobuf_c_message_get_packed_size(reply->message);
        window_sample(&p->window, p->delivered - call->delivered,
                      fly_clock_boot_ms() - call->sent_ms);
    }
}

/* On a thread of the library, so a caller that is busy with its file does not distort the time. */
static void on_done(void *user, struct rpc_reply *reply)
{
    struct pipeline_call *call = user;
    struct pipeline *p = call->pipeline;

    (void)pthread_mutex_lock(&p->lock);
    measure(p, call, reply);
    rpc_reply_move(&call->reply, reply);
    call->ended = true;
    (void)eventfd_write(p->wake_fd, 1);
    (void)pthread_mutex_unlock(&p->lock);
}

static bool has_ended(struct pipeline_call *call)
{
    eventfd_t count = 0;

    (void)pthread_mutex_lock(&call->pipeline->lock);
    const bool ended = call->ended;
    if (!ended) {
        (void)eventfd_read(call->pipeline->wake_fd, &count);
    }
    (void)pthread_mutex_unlock(&call->pipeline->lock);
    return ended;
}

/* False: the time is over, or the session was stopped. */
static bool wait_for_oldest(struct pipeline *p, int64_t until_ms)
{
    struct pollfd fds[] = {{.fd = p->wake_fd, .events = POLLIN},
                           {.fd = session_interrupt_fd(), .events = POLLIN},
                           {.fd = p->config.session->stop_fd, .events = POLLIN}};

    while (!has_ended(call_at(p, 0))) {
        const int64_t left_ms = until_ms - fly_clock_boot_ms();
        if (left_ms <= 0 || session_stopped(p->config.session)) {
            return false;
        }
        const int ready = poll(fds, FLY_ARRAY_COUNT(fds), left_ms < 60000 ? (int)left_ms : 60000);
        FLY_CHECK(ready >= 0 || errno == EINTR);
    }
    return true;
}

static void take_oldest(struct pipeline *p, struct rpc_reply *reply)
{
    struct pipeline_call *call = call_at(p, 0);

    *reply = call->reply;
    p->in_flight -= call->bytes;
    p->first = (p->first + 1) % PIPELINE_CALLS_MAX;
    p->count--;
}

void pipeline_drop(struct pipeline *p)
{
    struct pollfd wake = {.fd = p->wake_fd, .events = POLLIN};
    const bool had_calls = p->count > 0;

    for (size_t i = p->count; i-- > 0;) {
        if (!has_ended(call_at(p, i))) {
            rpc_channel_cancel(p->config.session->channel, call_at(p, i)->id);
        }
    }
    while (p->count > 0) {
        struct rpc_reply reply;
        while (!has_ended(call_at(p, 0))) { /* another thread is telling its end */
            (void)poll(&wake, 1, -1);
        }
        take_oldest(p, &reply);
        rpc_reply_fini(&reply);
    }
    if (had_calls) {
        window_reset(&p->window);
    }
}

/* --- requests --- */

static struct pipeline_call *prepare(struct pipeline *p, const struct pipeline_part *part)
{
    struct pipeline_call *call = call_at(p, p->count);

    (void)pthread_mutex_lock(&p->lock);
    *call =
        (struct pipeline_call){.pipeline = p,
                               .ahead = p->count > 0,
                               .bytes = part->bytes,
                               .tag = part->tag,
                               .request_size = protobuf_c_message_get_packed_size(part->request),
                               .sent_ms = fly_clock_boot_ms(),
                               .delivered = p->delivered};
    (void)pthread_mutex_unlock(&p->lock);
    return call;
}

/* A call that cannot start ends at once, so that the parts stay in order. */
static void start(struct pipeline *p, const struct pipeline_part *part)
{
    struct session *session = p->config.session;
    struct pipeline_call *call = prepare(p, part);
    const int64_t turns = (int64_t)++p->count;
    const struct rpc_call_options options =
        session_options(session, turns * session_timeout(session, p->config.timeout_ms));

    p->in_flight += part->bytes;
    if (rpc_channel_start(session->channel, p->config.method, part->request, &options, on_done,
                          call, &call->id) != FLY_OK) {
        on_done(call, &(struct rpc_reply){.status = FLY_UNAVAILABLE,
                                          .text = "the connection to the edge was lost"});
    }
}

static bool has_room(struct pipeline *p, size_t in_flight)
{
    (void)pthread_mutex_lock(&p->lock);
    const bool room = window_has_room(&p->window, in_flight, p->limit);
    (void)pthread_mutex_unlock(&p->lock);
    return room && p->limit > 0 && p->count < PIPELINE_CALLS_MAX &&
           p->config.session->channel != NULL && !session_stopped(p->config.session);
}

static void fill(struct pipeline *p)
{
    for (bool made = true; made && has_room(p, p->in_flight);) {
        struct pipeline_part part = {.request = NULL};
        struct failure later = {0}; /* it comes again once the part is not ahead */
        made = p->config.make(p->config.user, true, &part, &later);
        failure_fini(&later);
        if (made) {
            start(p, &part);
        }
    }
}

static enum fly_status call_alone(struct pipeline *p, const struct pipeline_part *part,
                                  int64_t timeout_ms, struct rpc_reply *reply,
                                  struct failure *failure)
{
    const struct pipeline_call *call = prepare(p, part);
    const enum fly_status status = session_call_again(p->config.session, p->config.method,
                                                      part->request, timeout_ms, reply, failure);

    if (status == FLY_OK) {
        measure(p, call, reply);
    }
    return status;
}

/* --- failures --- */

/* Whether the call may have failed only because it was ahead: it came out of order, or it met a
 * limit of time or space together with the others. */
static bool blames_order(const struct failure *failure)
{
    return failure->status == FLY_OUT_OF_RANGE || failure->status == FLY_ABORTED ||
           failure->status == FLY_DEADLINE_EXCEEDED;
}

static bool may_pass(const struct pipeline *p, bool ahead, const struct failure *failure)
{
    /* Another call of the session may have closed the connection. */
    const bool by_library = failure->refusal == NULL && (failure->status == FLY_CANCELLED ||
                                                         failure->status == FLY_RESOURCE_EXHAUSTED);

    return !session_stopped(p->config.session) &&
           (by_library || (ahead && blames_order(failure)) ||
            session_worth_again(p->config.session, failure, true));
}

static enum fly_status begin_again(struct pipeline *p, int64_t until_ms, struct rpc_reply *reply,
                                   uint64_t *tag, struct failure *failure)
{
    struct session *session = p->config.session;
    const bool patient = session->patient;
    struct pipeline_part part = {.request = NULL};

    if (!p->config.make(p->config.user, false, &part, failure)) {
        return failure->status;
    }
    *tag = part.tag;
    session->patient = true; /* an edge has just answered, so it may be restarting */
    enum fly_status status = call_alone(p, &part, until_ms - fly_clock_boot_ms(), reply, failure);
    /* The edge's own timeout may pass while the abandoned parts still fill its link to the host. */
    while (status == FLY_DEADLINE_EXCEEDED && fly_clock_boot_ms() + PAUSE_MS < until_ms &&
           session_pause(PAUSE_MS)) {
        rpc_reply_fini(reply);
        failure_fini(failure);
        status = call_alone(p, &part, until_ms - fly_clock_boot_ms(), reply, failure);
    }
    session->patient = patient;
    return status;
}

static enum fly_status receive(struct pipeline *p, struct rpc_reply *reply, uint64_t *tag,
                               struct failure *failure)
{
    struct session *session = p->config.session;
    const int64_t until_ms =
        session_deadline(session, session_end_of(session, p->config.timeout_ms));
    /* As in session_call, half of the time is kept for another edge. */
    const int64_t kept_ms = session->choices.count > 1 ? (until_ms - fly_clock_boot_ms()) / 2 : 0;
    const bool ahead = call_at(p, 0)->ahead;

    *tag = call_at(p, 0)->tag;
    if (wait_for_oldest(p, until_ms - kept_ms)) {
        take_oldest(p, reply);
        if (reply->status == FLY_OK) {
            return session_count_answer(session, reply, failure);
        }
        failure_from_reply(failure, reply);
        rpc_reply_fini(reply);
        *reply = (struct rpc_reply){0};
    } else {
        const bool stopped = session_stopped(session);
        (void)failure_set(failure, stopped ? FLY_CANCELLED : FLY_DEADLINE_EXCEEDED,
                          stopped ? "interrupted" : "the transfer made no progress in time");
        failure->sent = true;
    }
    pipeline_drop(p);
    window_reset(&p->window);
    p->limit = 0;
    session_move_on(session, failure);
    if (fly_clock_boot_ms() >= until_ms || !may_pass(p, ahead, failure)) {
        return failure->status;
    }
    failure_fini(failure);
    *failure = (struct failure){0};
    return begin_again(p, until_ms, reply, tag, failure);
}

enum fly_status pipeline_next(struct pipeline *p, struct rpc_reply *reply, uint64_t *tag,
                              struct failure *failure)
{
    *reply = (struct rpc_reply){0};
    *failure = (struct failure){0};
    if (p->count == 0) {
        struct pipeline_part part = {.request = NULL};
        if (!p->config.make(p->config.user, false, &part, failure)) {
            return failure->status;
        }
        if (part.alone || !has_room(p, part.bytes)) {
            *tag = part.tag;
            return call_alone(p, &part, p->config.timeout_ms, reply, failure);
        }
        start(p, &part);
    }
    fill(p);
    return receive(p, reply, tag, failure);
}
