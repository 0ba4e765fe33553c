/*
 * checks - Report. An edge divides the results among the slices' leaders. They do not wait for
 * their logs, because a client compares its results with the machines' states in every round.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/tending.rpc.h"
#include "fly/v1/tending_nodes.rpc.h"
#include "node/server/forward.h"
#include "node/tending/feature_state.h"
#include "proto/base/check.h"
#include "proto/base/id.h"

enum { RESULTS_MAX = 256 };

struct report {
    struct fanout fan;
    uint64_t cookie;
    uint32_t unreachable;
};

static bool take_result(struct rpc_call *call, const Fly__V1__CheckResult *r, struct care_step *out)
{
    *out = (struct care_step){.action = r->passed ? CARE_PASS_CHECK : CARE_FAIL_CHECK,
                              .stamp = r->stamp};
    return r->passed || tending_take_output(call, r->output, out);
}

/* False: refused here. */
static bool check_request(struct rpc_call *call, const Fly__V1__ReportChecksRequest *q)
{
    bool is_valid = q != NULL && q->n_results <= RESULTS_MAX;
    struct care_step step;

    for (size_t i = 0; is_valid && i < q->n_results; i++) {
        if (!take_result(call, q->results[i], &step)) {
            return false;
        }
        is_valid = fly_name_ok(q->results[i]->machine) && step.stamp != 0;
    }
    if (!is_valid) {
        front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "a report has at most %d results, each with a machine and its stamp",
                        RESULTS_MAX);
    }
    return is_valid;
}

/* Returns the number of results that the owner cannot take now. */
static uint32_t propose(struct front *f, const struct front_request *in, uint32_t slice,
                        const Fly__V1__ReportChecksRequest *q)
{
    const struct owner *owner = router_owner(f->config.router, slice);
    const uint64_t quiet = cookie_encode((struct cookie){.kind = COOKIE_QUIET});
    struct care_step step;

    if (!owner_ready(owner) || owner_quarantined(owner) != NULL) {
        return (uint32_t)q->n_results;
    }
    for (size_t i = 0; i < q->n_results; i++) {
        (void)take_result(in->call, q->results[i], &step);
        tending_propose(f, slice, in, q->results[i]->machine, &step, quiet);
    }
    return 0;
}

static void reply(struct rpc_call *call, uint32_t unreachable)
{
    Fly__V1__ReportChecksReply message = FLY__V1__REPORT_CHECKS_REPLY__INIT;

    message.unreachable = unreachable;
    rpc_call_reply(call, &message.base);
}

static void serve_forwarded(struct front *f, const struct front_request *in)
{
    const Fly__V1__NodeReportChecksRequest *q = in->message;
    struct front_request of_user = *in;

    if (!check_request(in->call, q->request) || front_leader(f, in->call, q->slice) == NULL) {
        return;
    }
    of_user.user = front_presented(f, in->call, TENDING_SCOPES, q->token_hash, in->now);
    if (of_user.user != NULL) {
        reply(in->call, propose(f, &of_user, q->slice, q->request));
    }
}

static void on_reply(struct fanout *fan, uint64_t count, const struct rpc_reply *answer)
{
    FLY_CONTAINER(fan, struct report, fan)->unreachable +=
        answer->status == FLY_OK
            ? ((const Fly__V1__ReportChecksReply *)answer->message)->unreachable
            : (uint32_t)count;
}

static void on_done(struct fanout *fan)
{
    struct report *report = FLY_CONTAINER(fan, struct report, fan);
    struct rpc_call *call = front_slot_give(&fan->front->served, report->cookie);

    if (call != NULL) {
        reply(call, report->unreachable);
    }
    free(report);
}

static void send_part(struct report *report, const struct front_request *in, uint32_t slice,
                      Fly__V1__ReportChecksRequest *part)
{
    struct front *f = report->fan.front;
    Fly__V1__NodeReportChecksRequest q = FLY__V1__NODE_REPORT_CHECKS_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_leader(f->config.directory, slice),
                                       .method = &rpc_tending_nodes_report,
                                       .request = &q.base,
                                       .parent = in->call,
                                       .as_user = true,
                                       .timeout_ms = TENDING_CALL_MS / 2};

    q.request = part;
    q.slice = slice;
    if (router_owner(f->config.router, slice) != NULL) {
        report->unreachable += propose(f, in, slice, part);
    } else if (!fanout_send(&report->fan, &remote, part->n_results)) {
        report->unreachable += (uint32_t)part->n_results;
    }
}

/* Takes the results of one slice at a time, and clears their places in `slices`. */
static void send_parts(struct report *report, const struct front_request *in, uint32_t *slices)
{
    const Fly__V1__ReportChecksRequest *q = in->message;
    Fly__V1__CheckResult *results[RESULTS_MAX];

    for (size_t i = 0; i < q->n_results; i++) {
        const uint32_t slice = slices[i];
        Fly__V1__ReportChecksRequest part = FLY__V1__REPORT_CHECKS_REQUEST__INIT;
        part.results = results;
        for (size_t k = i; slice != 0 && k < q->n_results; k++) {
            if (slices[k] == slice) {
                results[part.n_results++] = q->results[k];
                slices[k] = 0;
            }
        }
        if (slice != 0) {
            send_part(report, in, slice, &part);
        }
    }
}

static void serve(struct front *f, const struct front_request *in)
{
    const Fly__V1__ReportChecksRequest *q = in->message;
    uint32_t slices[RESULTS_MAX] = {0};
    struct catalog_machine machine;

    if (!check_request(in->call, q)) {
        return;
    }
    for (size_t i = 0; i < q->n_results; i++) {
        slices[i] = tending_locate(f, q->results[i]->machine, &machine);
        if (slices[i] != 0 && !front_may_be_in(in->call, in->user, machine.region)) {
            return;
        }
    }
    const uint64_t cookie = front_slot_take(&f->served, in->call);
    if (cookie == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct report *report = malloc(sizeof *report);
    FLY_CHECK(report != NULL);
    *report = (struct report){.fan = fanout_begin(f, on_reply, on_done), .cookie = cookie};
    send_parts(report, in, slices);
    fanout_release(&report->fan);
}

const struct front_method check_methods[] = {
    {&rpc_tending_report, .scope = TENDING_SCOPES, .route = ROUTE_EDGE, .handle = serve},
    {&rpc_tending_nodes_report, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded},
    {.method = NULL},
};
