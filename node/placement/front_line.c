#include "node/placement/front_line.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/placement/feature_state.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_named.h"
#include "node/placement/front_succession.h"
#include "node/placement/front_times.h"
#include "node/placement/launch.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

enum { TICKET_TEXT_MAX = 256 };

void front_line_attach(struct front *f, struct front_line line)
{
    placement_state(f)->line = line;
}

bool front_line_applies(const Fly__V1__Demand *demand)
{
    const Fly__V1__LaunchRequest *q = demand->launch;

    return !demand->program &&
           (q->reserved || q->whole_machine || q->lease_s != 0 || q->devices[0] != '\0' ||
            front_times_given(q) || demand->n_more_parts > 0);
}

bool front_line_check_urgent(struct front *f, const struct front_request *in,
                             const Fly__V1__LaunchRequest *q)
{
    return !q->urgent || front_scope(f, in->call, in->user, TOKEN_SCOPE_ADMIN, in->now);
}

static bool check_ticket(struct rpc_call *call, const char *ticket)
{
    const size_t length = strlen(ticket);

    if (length > TICKET_TEXT_MAX || strspn(ticket, "0123456789abcdefABCDEF") != length) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     "use the ticket of the line's last reply, or none", "this is not a ticket");
        return false;
    }
    return true;
}

static void begin(struct front *f, struct rpc_call *call, struct launch_spec *spec,
                  struct owner_now now)
{
    if (spec->parts != NULL) {
        front_multipart_select(f, 0, spec);
    }
    front_launch_choose(f, spec);
    front_launch_begin(f, call, spec, now);
}

/* An admin's plain launch for another user is a drain's, which only moves a VM. */
static bool must_ask(struct front *f, const Fly__V1__Demand *demand, const struct launch_spec *spec,
                     struct owner_now now)
{
    const struct front_line *line = &placement_state(f)->line;

    return line->ask != NULL && !spec->only_existing && !spec->succession.is_within &&
           !is_maintenance(&spec->terms) &&
           (front_line_applies(demand) ||
            (demand->launch->owner[0] == '\0' && line->has_waiters(f, now)));
}

static void pass_line(struct front *f, struct line_question *question, struct owner_now now)
{
    if (question->call == NULL) {
        front_line_drop(question);
    } else if (must_ask(f, &question->demand, &question->spec, now)) {
        placement_state(f)->line.ask(f, question, now);
    } else {
        front_line_answer(f, question, NULL, now);
    }
}

/* `probed_ms`: when the call arrived, if its key has been found to have no VM; or 0. */
static void launch_demand(struct front *f, const struct front_request *in,
                          const Fly__V1__Demand *demand, int64_t probed_ms)
{
    struct launch_spec spec = {.cancel = false};

    if (!front_line_check_urgent(f, in, demand->launch) ||
        !check_ticket(in->call, demand->launch->ticket) ||
        !front_multipart_check(in->call, demand) ||
        !front_launch_read(f, in->call, demand->launch, &spec) ||
        !front_multipart_read(f, in->call, demand, &spec)) {
        return;
    }
    if (!spec.succession.is_asked && !must_ask(f, demand, &spec, in->now)) {
        begin(f, in->call, &spec, in->now);
        return;
    }
    struct line_question *question = malloc(sizeof *question);

    FLY_CHECK(question != NULL);
    *question = (struct line_question){.call = in->call,
                                       .demand = *demand,
                                       .spec = spec,
                                       .began_ms = probed_ms != 0 ? probed_ms : in->now.boot_ms,
                                       .lacks_vms = probed_ms != 0 || spec.keyless};
    if (spec.succession.is_asked) {
        front_succession_find(f, question, pass_line);
    } else {
        placement_state(f)->line.ask(f, question, in->now);
    }
}

static void launch_call(struct front *f, const struct front_request *in, int64_t probed_ms)
{
    Fly__V1__Demand demand = FLY__V1__DEMAND__INIT;

    if (rpc_call_method(in->call) == &rpc_edge_launch_many) {
        const Fly__V1__RunRequest *q = (const Fly__V1__RunRequest *)rpc_call_request(in->call);
        demand.launch = q->launch;
        demand.count = q->count;
        demand.partial = q->partial;
        demand.more_parts = q->more_parts;
        demand.n_more_parts = q->n_more_parts;
    } else {
        demand.launch = (Fly__V1__LaunchRequest *)(uintptr_t)rpc_call_request(in->call);
    }
    launch_demand(f, in, &demand, probed_ms);
}

void front_launch(struct front *f, const struct front_request *in)
{
    launch_call(f, in, 0);
}

static bool resume_probe(struct front *f, struct rpc_call *call, const struct launch_spec *spec,
                         const struct refusal *r)
{
    if (!spec->only_existing || r->settled || f->stopping ||
        r->reason != FLY__V1__REASON__REASON_REGION_FULL) {
        return false;
    }
    const struct front_request in = front_request_of(call, host_now());

    launch_call(f, &in, spec->probed_ms);
    return true;
}

void front_line_probe(struct front *f, struct line_question *question, struct owner_now now)
{
    placement_state(f)->resume_probe = resume_probe;
    question->spec.only_existing = true;
    question->spec.probed_ms = question->began_ms;
    front_line_answer(f, question, NULL, now);
}

static void obey(const struct front *f, const Fly__V1__NodeWaitReply *answer,
                 struct launch_spec *spec, struct owner_now now)
{
    const Fly__V1__WaitReply *reply = answer->reply;
    const int64_t waited_ms = front_wall_ms(f, now) - reply->arrived_at_ms;
    const uint32_t ahead = reply->position > 1 ? reply->position - 1 : 1;

    if (reply->arrived_at_ms != 0 && waited_ms > 0) {
        spec->terms.waited_ms = waited_ms < UINT32_MAX ? (uint32_t)waited_ms : UINT32_MAX;
    }
    spec->terms.fixed_end = reply->fixed_end;
    /* The log fixes only the end of a reservation. */
    if (reply->fixed_end && !vm_terms_given(&spec->terms)) {
        spec->terms.reserved = spec->was_plain = true;
    }
    spec->quota_saved = reply->at_quota;
    if (spec->parts != NULL) {
        front_multipart_follow(answer, spec->parts);
    }
    if (!reply->turn && !answer->never_fits) {
        spec->ahead = ahead;
        spec->only_existing = true;
    } else if (answer->lacking_part != 0) {
        spec->only_existing = true;
    } else if (reply->n_candidates > 0) {
        spec->ahead = ahead;
        spec->only_existing = !front_named_confine(f, (const char *const *)reply->candidates,
                                                   reply->n_candidates, spec);
    }
}

void front_line_answer(struct front *f, struct line_question *question,
                       const Fly__V1__NodeWaitReply *answer, struct owner_now now)
{
    if (answer != NULL) {
        obey(f, answer, &question->spec, now);
    }
    begin(f, question->call, &question->spec, now);
    free(question);
}

void front_line_drop(struct line_question *question)
{
    free(question->spec.parts);
    free(question);
}
