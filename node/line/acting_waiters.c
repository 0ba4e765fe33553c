/* acting_waiters - Line.Wait and Line.Leave at the acting node. */
#include "node/line/acting_parts.h"
#include "node/placement/front_barred.h"

enum { DETACHED_MAX_MS = 24 * 3600 * 1000 };

/* False: the call has been refused. */
static bool read_ticket(const struct acting *a, const struct front_request *in, const char *text,
                        struct line_ticket *out)
{
    if (!line_ticket_parse(text, acting_key(a), in->user->subject, out)) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, false,
                     "use the ticket of the last reply, or none for a new place",
                     "the line has not given this ticket to %s", in->user->subject);
        return false;
    }
    return true;
}

static void refuse_entry(const struct front_request *in, enum line_admission admission)
{
    if (admission == LINE_TICKET_ENDED) {
        front_refuse(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_KEY_EXPIRED, false,
                     "take a new place, without a ticket",
                     "the place of this ticket has ended: its waiter has left, or was silent for "
                     "too long");
    } else if (admission == LINE_USER_FULL) {
        front_refuse(in->call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_QUOTA, true,
                     "`flyrpc list --waiting` shows them", "%s already has %d places in the line",
                     in->user->subject, LINE_PLACES_OF_USER_MAX);
    } else {
        front_refuse(in->call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_QUOTA, true,
                     "`flyrpc list --waiting` shows them", "the line already has %d places",
                     LINE_PLACES_MAX);
    }
}

/* False: no part is kept out by teams alone. */
static bool refuse_barred(const struct front *f, const struct front_request *in,
                          const struct line_place *p)
{
    struct refusal r;

    for (uint32_t i = 0; i <= p->more_count && !p->demand.spec.runs; i++) {
        const struct launch_spec spec = demand_as_launch(f, i == 0 ? &p->demand : &p->more[i - 1]);
        if (front_barred_say(f, &spec, in->user->subject, &r)) {
            refusal_send(in->call, &r);
            return true;
        }
    }
    return false;
}

static void refuse_impossible(struct rpc_call *call, const struct line_place *p)
{
    if (p->more_count > 0) {
        front_refuse(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false,
                     "`flyrpc machines` shows each machine's size and labels",
                     "the parts can never fit together, even on empty machines");
        return;
    }
    if (p->wanted_count == 0) {
        front_refuse(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NO_MATCH, false,
                     "`flyrpc machines` shows each machine's size and labels",
                     "no machine could take this VM, even if it were empty");
        return;
    }
    front_refuse(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE, false,
                 "request fewer VMs, or launch as many as fit with --partial",
                 "%u VMs can never fit: even without other VMs, the suitable machines take only "
                 "%llu",
                 p->demand.count, (unsigned long long)p->capacity);
}

static bool answer_look(struct acting *a, const struct front_request *in,
                        const struct line_ticket *ticket, const struct read_demand *read,
                        struct acting_answer *out)
{
    struct place *p = place_create(in, ticket, read);
    const bool is_allowed = allowance_update(&p->allowance, a->front, in, read);

    if (is_allowed) {
        out->pb.unsettled = acting_look(a, p, false, in->now.boot_ms);
        p->core.turn = p->core.turn && in->now.boot_ms >= a->line.quiet_until_ms;
        answer_describe(a, in, &p->core, out);
    }
    place_destroy(p);
    return is_allowed;
}

/* The catalog may lag behind a machine that was just added, so the verdict must last. Returns the
 * time until it counts, which is negative if the demand may fit. */
static int64_t until_impossible_ms(const struct acting *a, struct place *p, int64_t now_ms)
{
    if (p->core.can_ever_fit || !view_is_complete(a->front, &p->core.demand)) {
        p->short_since_ms = LINE_NEVER;
        return -1;
    }
    p->short_since_ms = earlier_ms(p->short_since_ms, now_ms);
    const int64_t left_ms = p->short_since_ms + LINE_DOUBT_MS - now_ms;
    return left_ms > 0 ? left_ms : 0;
}

/* Returns the renewed or the new place; NULL: the call has been refused. */
static struct place *take_place(struct acting *a, const struct front_request *in,
                                const struct line_ticket *ticket, const struct read_demand *read,
                                struct line_now now)
{
    struct place *p = place_of(line_find(&a->line, ticket->place));

    if (p != NULL) {
        line_renew(&a->line, &p->core, now);
        a->line.due_ms = place_take_parts(p, read) ? 0 : a->line.due_ms;
        return p;
    }
    p = place_create(in, ticket, read);
    const enum line_admission admission = line_enter(&a->line, &p->core, now);
    if (admission != LINE_ADMITTED) {
        refuse_entry(in, admission);
        place_destroy(p);
        return NULL;
    }
    return p;
}

static void drop_place(struct acting *a, struct place *p)
{
    line_remove(&a->line, &p->core);
    place_destroy(p);
}

static bool answer_place(struct acting *a, const struct front_request *in, struct place *p,
                         struct acting_answer *out)
{
    const Fly__V1__WaitRequest *q = in->message;

    if (q->refused) {
        line_note_refusal(&a->line, &p->core, in->now.boot_ms);
    }
    if (in->now.boot_ms >= a->line.due_ms) {
        acting_decide(a, in->now.boot_ms);
    }
    const int64_t undecided_ms = until_impossible_ms(a, p, in->now.boot_ms);
    if (undecided_ms == 0) {
        if (!refuse_barred(a->front, in, &p->core)) {
            refuse_impossible(in->call, &p->core);
        }
        drop_place(a, p);
        return false;
    }
    out->pb.undecided_ms = undecided_ms > 0 ? (uint32_t)undecided_ms : 0;
    p->knows_turn = p->core.turn;
    answer_describe(a, in, &p->core, out);
    return true;
}

/* Any caller can state this time, so it is bounded. */
static int64_t waits_until_ms(const Fly__V1__Demand *demand, int64_t wall_ms)
{
    return demand->detached != NULL
               ? earlier_ms(demand->detached->until_ms, wall_ms + DETACHED_MAX_MS)
               : 0;
}

bool acting_wait(struct acting *a, const struct front_request *in, const struct node_id *edge,
                 struct acting_answer *out)
{
    const Fly__V1__WaitRequest *q = in->message;
    const struct line_now now = {in->now.boot_ms, front_wall_ms(a->front, in->now)};
    struct read_demand read;
    struct line_ticket ticket;

    if (!demand_read(a->front, in, q->demand, &read)) {
        return false;
    }
    if (q->demand->launch->starts_at_ms != 0 || q->demand->launch->take) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     "launch it without a ticket", "a %s does not wait in the line",
                     q->demand->launch->take ? "hand-over" : "booking");
        return false;
    }
    if (q->ticket[0] == '\0') {
        ticket = acting_arrive(a, &read, now);
    } else if (!read_ticket(a, in, q->ticket, &ticket)) {
        return false;
    } else if (ticket.demand != read.digest || q->look) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, false,
                     "omit the ticket", "%s",
                     q->look ? "a look takes no ticket" : "this ticket belongs to another demand");
        return false;
    }
    answer_begin(out);
    if (q->look) {
        return answer_look(a, in, &ticket, &read, out);
    }
    struct place *p = take_place(a, in, &ticket, &read, now);
    if (p == NULL) {
        return false;
    }
    if (!allowance_update(&p->allowance, a->front, in, &read)) {
        drop_place(a, p);
        return false;
    }
    p->edge = *edge;
    p->core.waits_until_ms = waits_until_ms(q->demand, now.wall_ms);
    return answer_place(a, in, p, out);
}

void acting_leave(struct acting *a, const struct front_request *in)
{
    const Fly__V1__LeaveLineRequest *q = in->message;
    const Fly__V1__LeaveLineReply reply = FLY__V1__LEAVE_LINE_REPLY__INIT;
    struct line_ticket ticket;

    if (read_ticket(a, in, q->ticket, &ticket)) {
        place_destroy(place_of(line_leave(&a->line, ticket.place)));
        rpc_call_reply(in->call, &reply.base);
    }
}
