#include "client/command/vm/line_place.h"

#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "fly/v1/line.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/program.h"

enum {
    WAIT_MAX_MS = 2000,
    /* A waiter whose edge has died must reach another one before its place ends. */
    CALL_MS = 4000,
    CONNECT_MS = 5000,
    RENEW_MS = 1000,
    LEAVE_MS = 2000,
};

void line_place_init(struct line_place *p, struct session *session,
                     const struct launching_spec *spec)
{
    *p = (struct line_place){.session = session};
    launching_fill_demand(spec, &p->demand);
}

static enum fly_status call(struct session *session, const Fly__V1__WaitRequest *request,
                            int64_t timeout_ms, struct rpc_reply *reply, struct failure *failure)
{
    const int64_t until_ms = fly_clock_boot_ms() + timeout_ms;
    const enum fly_status status =
        session_connect(session, timeout_ms < CONNECT_MS ? timeout_ms : CONNECT_MS, failure);
    /* With several edges, the session gives a call only half of its time. */
    const int64_t call_ms = session->choices.count > 1 ? 2 * CALL_MS : CALL_MS;
    const int64_t left_ms = until_ms - fly_clock_boot_ms();

    return status != FLY_OK ? status
                            : session_call(session, &rpc_line_wait, &request->base,
                                           left_ms < call_ms ? left_ms : call_ms, reply, failure);
}

static enum line_advice advice_of_failure(struct line_place *p)
{
    const struct failure *failure = &p->failure;

    switch (failure->reason) {
    case FLY__V1__REASON__REASON_NO_MATCH:
    case FLY__V1__REASON__REASON_TOO_LARGE:
        return ADVICE_NEVER_FITS;
    case FLY__V1__REASON__REASON_QUOTA:
        return failure->retryable ? ADVICE_NO_PLACE : ADVICE_NEVER_FITS;
    case FLY__V1__REASON__REASON_KEY_EXPIRED:
    case FLY__V1__REASON__REASON_KEY_INVALID:
        if (p->ticket[0] == '\0') {
            return ADVICE_NONE;
        }
        p->ticket[0] = '\0';
        return ADVICE_PLACE_LOST;
    default:
        return failure->status == FLY_UNAVAILABLE || failure->status == FLY_DEADLINE_EXCEEDED ||
                       failure->status == FLY_RESOURCE_EXHAUSTED
                   ? ADVICE_UNREACHABLE
                   : ADVICE_NONE;
    }
}

static enum line_advice ask(struct line_place *p, Fly__V1__WaitRequest *request, int64_t wait_ms,
                            int64_t timeout_ms)
{
    request->demand = &p->demand.pb;
    request->wait_ms = (uint32_t)(wait_ms < WAIT_MAX_MS ? wait_ms : WAIT_MAX_MS);
    rpc_reply_fini(&p->reply);
    failure_fini(&p->failure);
    p->answer = NULL;
    p->candidates.count = 0;
    if (call(p->session, request, timeout_ms, &p->reply, &p->failure) != FLY_OK) {
        return advice_of_failure(p);
    }
    p->answer = (const Fly__V1__WaitReply *)p->reply.message;
    p->position = p->answer->position;
    (void)fly_copy_string(p->ticket, sizeof p->ticket, p->answer->ticket);
    for (size_t i = 0; i < p->answer->n_candidates && i < REGION_LIST_MAX; i++) {
        (void)fly_copy_string(p->candidates.names[p->candidates.count++], FLY_NAME_SIZE,
                              p->answer->candidates[i]);
    }
    return p->answer->turn ? ADVICE_LAUNCH : ADVICE_WAIT;
}

enum line_advice line_place_look(struct line_place *p, int64_t timeout_ms)
{
    Fly__V1__WaitRequest request = FLY__V1__WAIT_REQUEST__INIT;

    request.look = true;
    return ask(p, &request, 0, timeout_ms);
}

enum line_advice line_place_wait(struct line_place *p, int64_t wait_ms, bool holders)
{
    Fly__V1__WaitRequest request = FLY__V1__WAIT_REQUEST__INIT;

    request.ticket = p->ticket;
    request.refused = p->refused;
    request.holders = holders;
    const enum line_advice advice = ask(p, &request, wait_ms, CONNECT_MS + 2 * CALL_MS);

    p->refused = p->refused && p->answer == NULL;
    if (advice != ADVICE_UNREACHABLE) {
        p->is_taken = p->answer != NULL || p->failure.status == FLY_CANCELLED;
    }
    return advice;
}

static void *renew(void *user)
{
    struct line_place *p = user;
    struct pollfd stop = {.fd = p->renewer.session.stop_fd, .events = POLLIN};
    Fly__V1__WaitRequest request = FLY__V1__WAIT_REQUEST__INIT;

    request.demand = &p->demand.pb;
    request.ticket = p->ticket;
    while (poll(&stop, 1, RENEW_MS) == 0) {
        struct rpc_reply reply = {0};
        struct failure failure = {0};
        if (call(&p->renewer.session, &request, CALL_MS, &reply, &failure) == FLY_OK) {
            (void)fly_copy_string(p->ticket, sizeof p->ticket,
                                  ((const Fly__V1__WaitReply *)reply.message)->ticket);
        }
        rpc_reply_fini(&reply);
        failure_fini(&failure);
    }
    return NULL;
}

void line_place_begin_launch(struct line_place *p)
{
    sigset_t all;
    sigset_t before;

    if (!p->is_taken) {
        return;
    }
    session_init_beside(&p->renewer.session, p->session);
    p->renewer.session.stop_fd = eventfd(0, EFD_CLOEXEC);
    FLY_CHECK(p->renewer.session.stop_fd >= 0 && sigfillset(&all) == 0);
    FLY_CHECK(pthread_sigmask(SIG_SETMASK, &all, &before) == 0);
    p->renewer.runs = pthread_create(&p->renewer.thread, NULL, renew, p) == 0;
    if (!p->renewer.runs) {
        fly_program_say("warning: cannot start a thread, so a slow launch may lose its turn");
    }
    FLY_CHECK(pthread_sigmask(SIG_SETMASK, &before, NULL) == 0);
}

void line_place_end_launch(struct line_place *p)
{
    if (!p->is_taken) {
        return;
    }
    FLY_CHECK(eventfd_write(p->renewer.session.stop_fd, 1) == 0);
    FLY_CHECK(!p->renewer.runs || pthread_join(p->renewer.thread, NULL) == 0);
    session_fini(&p->renewer.session);
    (void)close(p->renewer.session.stop_fd);
}

void line_place_fini(struct line_place *p)
{
    Fly__V1__LeaveLineRequest request = FLY__V1__LEAVE_LINE_REQUEST__INIT;

    rpc_reply_fini(&p->reply);
    failure_fini(&p->failure);
    if (!p->is_taken || p->ticket[0] == '\0') {
        return;
    }
    const bool was_interrupted = session_resume();

    request.ticket = p->ticket;
    /* If this fails, the place ends with its lease. */
    (void)session_call(p->session, &rpc_line_leave, &request.base, LEAVE_MS, &p->reply, NULL);
    rpc_reply_fini(&p->reply);
    if (was_interrupted) {
        session_interrupt();
    }
}
