/* acting_list - Line.List at the acting node. */
#include <string.h>

#include "node/cluster/core/catalog/places.h"
#include "node/line/acting_parts.h"
#include "node/server/pool.h"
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

/* Finds the places of the request's machines in the catalog. */
static void find_machines(const struct acting *a, const Fly__V1__ListWaitersRequest *q,
                          uint32_t out[static FLY_PARTS_VMS_MAX])
{
    const struct catalog *c = a->front->config.catalog;
    struct catalog_machine m;

    for (size_t i = 0; i < q->n_machines; i++) {
        const uint32_t slice = catalog_machine_lookup(c, q->machines[i], &m);
        out[i] = slice != 0 ? catalog_place_of(c, slice, m.name) : CATALOG_NO_PLACE;
    }
}

/* Puts the names of the machines that the place waits for into `out`, and counts them. */
static size_t select_machines(const struct line_place *p, const Fly__V1__ListWaitersRequest *q,
                              const uint32_t *machines, char *out[static FLY_PARTS_VMS_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < q->n_machines && !p->turn && line_awaits_machines(p); i++) {
        if (machines[i] != CATALOG_NO_PLACE && line_set_has(p->wanted, machines[i])) {
            out[count++] = q->machines[i];
        }
    }
    return count;
}

void acting_list(struct acting *a, const struct front_request *in)
{
    const Fly__V1__ListWaitersRequest *q = in->message;
    const bool sees_all = (in->user->scopes & TOKEN_SCOPE_READ) != 0;
    Fly__V1__ListWaitersReply reply = FLY__V1__LIST_WAITERS_REPLY__INIT;
    Fly__V1__Waiter waiters[LIST_PAGE_MAX];
    Fly__V1__Waiter *pointers[LIST_PAGE_MAX];
    uint32_t machines[FLY_PARTS_VMS_MAX];
    char *names[FLY_PARTS_VMS_MAX];
    struct pool pool = {0};
    uint64_t last_rank = 0;

    if (q->n_machines > FLY_PARTS_VMS_MAX) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     NULL, "ask about at most %d machines at a time", FLY_PARTS_VMS_MAX);
        return;
    }
    if (a->line.count > 0) {
        acting_decide(a, in->now.boot_ms);
    }
    if (a->line.count > 0 && q->n_machines > 0) {
        acting_follow(a); /* a decision may be older than a new place */
    }
    find_machines(a, q, machines);
    for (struct place *p = next_place(a, NULL); p != NULL && reply.next == 0;
         p = next_place(a, p)) {
        const size_t count = select_machines(&p->core, q, machines, names);
        if (line_rank(&p->core) <= q->after || (q->n_machines > 0 && count == 0) ||
            (!sees_all && strcmp(p->core.subject, in->user->subject) != 0)) {
            continue;
        }
        if (reply.n_waiters == LIST_PAGE_MAX) {
            reply.next = last_rank;
            continue;
        }
        describe_waiter(a, p, &waiters[reply.n_waiters]);
        if (count > 0) {
            waiters[reply.n_waiters].n_machines = count;
            waiters[reply.n_waiters].machines = (char **)memcpy(
                pool_take(&pool, count, sizeof *names), (const void *)names, count * sizeof *names);
        }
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
    pool_free(&pool);
}
