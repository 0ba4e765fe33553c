/* acting_list - Line.List at the acting node. */
#include <string.h>

#include "node/line/acting_parts.h"
#include "proto/base/check.h"

enum { LIST_PAGE_MAX = 500 };

static void describe_waiter(const struct acting *a, struct place *p, Fly__V1__Waiter *out)
{
    fly__v1__waiter__init(out);
    out->subject = p->core.subject;
    out->demand = fly__v1__demand__unpack(NULL, p->packed_size, p->packed);
    FLY_CHECK(out->demand != NULL);
    out->arrived_at_ms = (int64_t)(p->core.ticket.arrived_us / 1000);
    out->position = line_position(&a->line, &p->core);
    out->turn = p->core.turn;
    out->at_quota = line_lacks_quota(&p->core);
    out->expected_start_ms = p->core.start_ms;
    out->no_start = (Fly__V1__NoStart)(p->core.turn ? NO_START_UNKNOWN : p->core.no_start);
}

void acting_list(struct acting *a, const struct front_request *in)
{
    const Fly__V1__ListWaitersRequest *q = in->message;
    const bool sees_all = (in->user->scopes & TOKEN_SCOPE_READ) != 0;
    Fly__V1__ListWaitersReply reply = FLY__V1__LIST_WAITERS_REPLY__INIT;
    Fly__V1__Waiter waiters[LIST_PAGE_MAX];
    Fly__V1__Waiter *pointers[LIST_PAGE_MAX];
    uint64_t last_rank = 0;

    if (a->line.count > 0) {
        acting_decide(a, in->now.boot_ms);
    }
    for (struct place *p = next_place(a, NULL); p != NULL && reply.next == 0;
         p = next_place(a, p)) {
        if (line_rank(&p->core) <= q->after ||
            (!sees_all && strcmp(p->core.subject, in->user->subject) != 0)) {
            continue;
        }
        if (reply.n_waiters == LIST_PAGE_MAX) {
            reply.next = last_rank;
            continue;
        }
        describe_waiter(a, p, &waiters[reply.n_waiters]);
        pointers[reply.n_waiters] = &waiters[reply.n_waiters];
        reply.n_waiters++;
        last_rank = line_rank(&p->core);
    }
    reply.waiters = pointers;
    reply.node = (char *)a->front->config.node_name;
    reply.incomplete = in->now.boot_ms < a->line.quiet_until_ms;
    rpc_call_reply(in->call, &reply.base);
    for (size_t i = 0; i < reply.n_waiters; i++) {
        fly__v1__demand__free_unpacked(waiters[i].demand, NULL);
    }
}
