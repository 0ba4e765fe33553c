#include "node/line/acting.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/line/allowance.h"
#include "node/line/core/saving.h"
#include "node/line/demand_wire.h"
#include "node/line/view.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum { LIST_PAGE_MAX = 500, WAKE_BATCH_MAX = 512, WAKE_MS = 2000, WAKE_AGAIN_MS = 50 };
enum { DETACHED_MAX_MS = 24 * 3600 * 1000 };

struct place {
    struct line_place core;
    size_t words;        /* of core.wanted */
    struct node_id edge; /* through which it has last asked */
    bool knows_turn;
    int64_t short_since_ms;   /* since when it seems never to fit; LINE_NEVER: it may fit */
    struct line_demand *more; /* core.more */
    struct allowance allowance;
    size_t packed_size;
    uint8_t packed[]; /* as in struct read_demand */
};

struct acting {
    struct front *front;
    struct line line;
    struct view view;
    struct view_refresh refresh;
    struct occupancy *occupancy;
    int64_t wake_ms;
};

static struct place *place_of(struct line_place *core)
{
    return core != NULL ? FLY_CONTAINER(core, struct place, core) : NULL;
}

static struct place *next_place(const struct acting *a, const struct place *after)
{
    return place_of(line_next(&a->line, after != NULL ? &after->core : NULL));
}

static void place_destroy(struct place *p)
{
    if (p != NULL) {
        free(p->core.wanted);
        free(p->more);
        free(p);
    }
}

static const uint8_t *key_of(const struct acting *a)
{
    _Static_assert((int)SEAL_KEY_SIZE == (int)LINE_KEY_SIZE, "every node has this key");
    return a->front->config.keys->env_key;
}

static uint64_t random_id(void)
{
    uint64_t id = 0;

    while (id == 0) {
        randombytes_buf(&id, sizeof id);
    }
    return id;
}

struct acting *acting_create(struct front *f, struct occupancy *occupancy, int64_t now_ms)
{
    struct acting *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->front = f;
    a->occupancy = occupancy;
    a->wake_ms = LINE_NEVER;
    line_open(&a->line, (uint32_t)random_id(), now_ms);
    return a;
}

void acting_destroy(struct acting *a)
{
    if (a == NULL) {
        return;
    }
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, NULL)) {
        line_remove(&a->line, &p->core);
        place_destroy(p);
    }
    view_clear(&a->view);
    occupancy_clear(a->occupancy);
    free(a);
}

/* --- decisions --- */

static void size_set(const struct acting *a, struct place *p)
{
    const size_t words = line_set_words(a->view.core.count);

    if (p->words != words) {
        p->core.wanted = reallocarray(p->core.wanted, words, sizeof *p->core.wanted);
        FLY_CHECK(p->core.wanted != NULL);
        p->core.layout = 0;
        p->words = words;
    }
}

static bool is_behind_own_waiter(const struct acting *a, const struct place *p, int64_t now_ms)
{
    struct line_place *own = p->allowance.has_quota ? saving_waiter(&a->line, &p->core) : NULL;

    return own != NULL && allowance_is_saved(&p->allowance, a->front, own,
                                             &place_of(own)->allowance, &a->view.core, now_ms);
}

static void decide(struct acting *a, int64_t now_ms)
{
    bool any_at_quota = false;

    if (a->line.count > 0) {
        occupancy_turn(a->occupancy, a->front, now_ms);
    }
    if (!view_update(&a->view, a->front, a->occupancy, now_ms) && now_ms < a->line.due_ms) {
        return;
    }
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        size_set(a, p);
        p->core.at_quota = allowance_is_used_up(&p->allowance, a->front, p->core.subject) ||
                           (any_at_quota && is_behind_own_waiter(a, p, now_ms));
        any_at_quota = any_at_quota || p->core.at_quota;
    }
    line_decide(&a->line, &a->view.core, now_ms);
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        p->knows_turn = p->knows_turn && p->core.turn;
        a->wake_ms = p->core.turn && !p->knows_turn ? now_ms : a->wake_ms;
    }
}

/* A lost call only delays the turn, until the waiter asks again by itself. */
static void on_woken(void *user, uint64_t context, struct rpc_reply *reply)
{
    (void)user;
    (void)context;
    rpc_reply_fini(reply);
}

/* Wakes `first`, and the later places of its edge. False: there is no link to that edge yet. */
static bool wake_edge(struct acting *a, struct place *first)
{
    Fly__V1__WakeRequest request = FLY__V1__WAKE_REQUEST__INIT;
    const struct remote_call remote = {
        .to = directory_member(a->front->config.directory, &first->edge),
        .method = &rpc_line_nodes_wake,
        .request = &request.base,
        .timeout_ms = WAKE_MS};
    struct place *woken[WAKE_BATCH_MAX];
    uint64_t ids[WAKE_BATCH_MAX];

    for (struct place *p = first; p != NULL && request.n_places < WAKE_BATCH_MAX;
         p = next_place(a, p)) {
        if (p->core.turn && !p->knows_turn && node_id_equal(&p->edge, &first->edge)) {
            woken[request.n_places] = p;
            ids[request.n_places++] = p->core.ticket.place;
        }
    }
    request.places = ids;
    const bool sent = front_send(a->front, &remote, on_woken, NULL, 0);
    for (size_t i = 0; sent && i < request.n_places; i++) {
        woken[i]->knows_turn = true;
    }
    return sent;
}

void acting_turn(struct acting *a, struct owner_now now,
                 void (*wake_here)(struct front *f, uint64_t place))
{
    for (struct line_place *p = NULL; (p = line_expire(&a->line, now.boot_ms)) != NULL;) {
        place_destroy(place_of(p));
    }
    if (a->line.count == 0) {
        view_clear(&a->view);
        occupancy_clear(a->occupancy);
        return;
    }
    occupancy_turn(a->occupancy, a->front, now.boot_ms);
    if (now.boot_ms >= a->line.due_ms ||
        now.boot_ms >= view_deadline(&a->view, a->front, a->occupancy)) {
        decide(a, now.boot_ms);
    }
    if (now.boot_ms < a->wake_ms) {
        return;
    }
    a->wake_ms = LINE_NEVER;
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        if (!p->core.turn || p->knows_turn) {
            continue;
        }
        if (node_id_equal(&p->edge, &a->front->config.identity->credential.id)) {
            p->knows_turn = true;
            wake_here(a->front, p->core.ticket.place);
        } else if (!wake_edge(a, p)) {
            a->wake_ms = now.boot_ms + WAKE_AGAIN_MS;
        }
    }
}

int64_t acting_deadline(const struct acting *a)
{
    if (a->line.count == 0) {
        return INT64_MAX;
    }
    return earlier_ms(earlier_ms(earlier_ms(a->line.due_ms, a->line.expiry_ms), a->wake_ms),
                      earlier_ms(view_deadline(&a->view, a->front, a->occupancy),
                                 occupancy_deadline(a->occupancy, a->front)));
}

/* --- Wait --- */

/* False: the call has been refused. */
static bool read_ticket(const struct acting *a, const struct front_request *in, const char *text,
                        struct line_ticket *out)
{
    if (!line_ticket_parse(text, key_of(a), in->user->subject, out)) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, false,
                     "use the ticket of the last reply, or none for a new place",
                     "the line has not given this ticket to %s", in->user->subject);
        return false;
    }
    return true;
}

/* A ticket binds neither the time of a demand nor its user's quota, so those may change. Returns
 * whether they have. */
static bool take_parts(struct place *p, const struct read_demand *read)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < read->part_count; i++) {
        struct line_demand *part = i == 0 ? &p->core.demand : &p->more[i - 1];
        if (memcmp((const uint8_t *)part, (const uint8_t *)&read->parts[i], sizeof *part) != 0) {
            memcpy(part, &read->parts[i], sizeof *part);
            p->core.layout = 0;
            has_changed = true;
        }
    }
    return has_changed;
}

static struct place *place_create(const struct front_request *in, const struct line_ticket *ticket,
                                  const struct read_demand *read)
{
    struct place *p = calloc(1, sizeof *p + read->packed_size);

    FLY_CHECK(p != NULL);
    p->core.ticket = *ticket;
    p->core.urgent = read->urgent;
    p->core.nested = read->nested;
    p->core.senior_ms = (int64_t)(ticket->arrived_us / 1000);
    p->core.more_count = read->part_count - 1;
    if (p->core.more_count > 0) {
        p->core.more = p->more = calloc(p->core.more_count, sizeof *p->more);
        FLY_CHECK(p->more != NULL);
    }
    (void)take_parts(p, read);
    (void)fly_copy_string(p->core.subject, sizeof p->core.subject, in->user->subject);
    p->short_since_ms = LINE_NEVER;
    p->packed_size = read->packed_size;
    memcpy(p->packed, read->packed, read->packed_size);
    return p;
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

static void describe(const struct acting *a, const struct front_request *in,
                     const struct line_place *p, struct acting_answer *out)
{
    Fly__V1__WaitReply *reply = &out->reply;

    line_ticket_format(&p->ticket, key_of(a), p->subject, out->ticket);
    reply->turn = p->turn;
    reply->fixed_end = p->turn && p->fixed_end;
    reply->at_quota = p->at_quota;
    reply->position = line_position(&a->line, p);
    reply->arrived_at_ms = (int64_t)(p->ticket.arrived_us / 1000);
    for (uint32_t i = 0; p->turn && i < p->candidate_count; i++) {
        out->candidates[reply->n_candidates++] = a->view.machines[p->candidates[i]].machine.name;
    }
    if (p->turn || (in->user->scopes & TOKEN_SCOPE_READ) == 0) {
        return;
    }
    reply->machine_count = p->wanted_count;
    for (size_t i = line_next_wanted(p, 0);
         i != SIZE_MAX && reply->n_machines < LINE_MACHINES_SHOWN; i = line_next_wanted(p, i + 1)) {
        out->machines[reply->n_machines++] = a->view.machines[i].machine.name;
    }
}

/* Returns whether the answer may change in a moment. */
static bool look(struct acting *a, struct place *p, bool uses_turn, int64_t now_ms)
{
    if (a->line.count == 0 && now_ms >= a->line.quiet_until_ms && p->core.plan == NULL) {
        p->core.turn = true; /* the common case must not cost a copy of the catalog */
        return false;
    }
    decide(a, now_ms);
    size_set(a, p);
    if (uses_turn) {
        line_use_turn(&a->line, &a->view.core, &p->core);
    }
    p->core.at_quota = is_behind_own_waiter(a, p, now_ms);
    return line_look(&a->line, &a->view.core, &p->core, now_ms) ||
           (!p->core.turn && occupancy_is_loading(a->occupancy));
}

static bool answer_look(struct acting *a, const struct front_request *in,
                        const struct line_ticket *ticket, const struct read_demand *read,
                        struct acting_answer *out)
{
    struct place *p = place_create(in, ticket, read);
    const bool is_allowed = allowance_update(&p->allowance, a->front, in, read);

    if (is_allowed) {
        out->pb.unsettled = look(a, p, false, in->now.boot_ms);
        p->core.turn = p->core.turn && in->now.boot_ms >= a->line.quiet_until_ms;
        describe(a, in, &p->core, out);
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
        a->line.due_ms = take_parts(p, read) ? 0 : a->line.due_ms;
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

static void begin_answer(struct acting_answer *out)
{
    fly__v1__node_wait_reply__init(&out->pb);
    fly__v1__wait_reply__init(&out->reply);
    out->pb.reply = &out->reply;
    out->pb.plans = out->plan_pointers;
    out->reply.ticket = out->ticket;
    out->reply.candidates = out->candidates;
    out->reply.machines = out->machines;
}

static bool answer_place(struct acting *a, const struct front_request *in, struct place *p,
                         struct acting_answer *out)
{
    const Fly__V1__WaitRequest *q = in->message;

    if (q->refused) {
        line_note_refusal(&a->line, &p->core, in->now.boot_ms);
    }
    if (in->now.boot_ms >= a->line.due_ms) {
        decide(a, in->now.boot_ms);
    }
    const int64_t undecided_ms = until_impossible_ms(a, p, in->now.boot_ms);
    if (undecided_ms == 0) {
        refuse_impossible(in->call, &p->core);
        drop_place(a, p);
        return false;
    }
    out->pb.undecided_ms = undecided_ms > 0 ? (uint32_t)undecided_ms : 0;
    p->knows_turn = p->core.turn;
    describe(a, in, &p->core, out);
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
    if (q->demand->launch->starts_at_ms != 0) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     "launch it without a ticket", "a booking does not wait in the line");
        return false;
    }
    if (q->ticket[0] == '\0') {
        ticket = line_arrive(&a->line, random_id(), read.digest, now);
    } else if (!read_ticket(a, in, q->ticket, &ticket)) {
        return false;
    } else if (ticket.demand != read.digest || q->look) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_KEY_INVALID, false,
                     "omit the ticket", "%s",
                     q->look ? "a look takes no ticket" : "this ticket belongs to another demand");
        return false;
    }
    begin_answer(out);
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

/* --- launches --- */

static void describe_plan(const struct acting *a, const struct line_place *p,
                          struct acting_answer *out)
{
    char **names = out->planned;
    const uint32_t *machine = p->plan->machines;

    for (uint32_t i = 0; i <= p->more_count; i++) {
        Fly__V1__PartPlan *plan = out->plan_pointers[out->pb.n_plans++] = &out->plans[i];
        fly__v1__part_plan__init(plan);
        plan->machines = names;
        for (uint32_t k = 0; k < line_part(p, i)->count; k++) {
            *names++ = a->view.machines[*machine++].machine.name;
        }
        for (uint32_t k = 0; k < p->plan->spare_counts[i]; k++) {
            *names++ = a->view.machines[p->plan->spares[i][k]].machine.name;
        }
        plan->n_machines = (size_t)(names - plan->machines);
    }
}

static void describe_lack(const struct acting *a, const struct line_place *p,
                          struct acting_answer *out)
{
    out->pb.never_fits = !p->can_ever_fit && view_is_complete(a->front, &p->demand);
    out->pb.lacking_part =
        out->pb.never_fits ? line_impossible_part(&a->view.core, p) : p->lacking_part;
    out->pb.never_matches = out->pb.never_fits;
    for (size_t i = 0; i < a->view.core.count && out->pb.never_matches; i++) {
        out->pb.never_matches =
            demand_capacity(line_part(p, out->pb.lacking_part - 1), &a->view.machines[i]) == 0;
    }
}

static void judge_booking(struct acting *a, const struct read_demand *read, int64_t starts_ms,
                          int64_t now_ms, struct acting_answer *out)
{
    uint32_t passed = 0;

    if (a->line.count > 0 && !read->urgent) {
        decide(a, now_ms);
        passed = line_passed_by_booking(&a->line, &a->view.core, &read->parts[0], starts_ms);
    }
    begin_answer(out);
    out->ticket[0] = '\0';
    out->reply.turn = passed == 0;
    out->reply.position = 1 + passed;
    out->pb.unsettled = now_ms < a->line.quiet_until_ms;
}

/* A ticket that has ended, or is for another demand, proves nothing. The launch is still answered,
 * because its key may have a VM. */
bool acting_judge(struct acting *a, const struct front_request *in, struct acting_answer *out)
{
    const Fly__V1__WaitRequest *q = in->message;
    const Fly__V1__Demand *demand = q->demand;
    const struct line_now now = {in->now.boot_ms, front_wall_ms(a->front, in->now)};
    struct read_demand read;
    struct line_ticket ticket;
    struct line_plan plan;

    if (!demand_read(a->front, in, demand, &read)) {
        return false;
    }
    if (demand->launch->starts_at_ms != 0) {
        judge_booking(a, &read, demand->launch->starts_at_ms, now.boot_ms, out);
        return true;
    }
    const bool has_ticket =
        line_ticket_parse(demand->launch->ticket, key_of(a), in->user->subject, &ticket) &&
        ticket.demand == read.digest &&
        (line_find(&a->line, ticket.place) != NULL || line_honours(&a->line, &ticket, now));
    if (!has_ticket) {
        ticket = line_arrive(&a->line, random_id(), read.digest, now);
    }
    struct place *p = place_create(in, &ticket, &read);

    if (a->line.count > 0) {
        allowance_measure(&p->allowance, a->front, &read);
    }
    p->core.plan = read.part_count > 1 ? &plan : NULL;
    begin_answer(out);
    out->pb.unsettled = look(a, p, !has_ticket && !demand->launch->newcomer, now.boot_ms);
    /* An outdated plan would reserve the first parts in vain, and use up the key. */
    if (p->core.plan != NULL &&
        !view_catch_up(&a->refresh, a->front, now.boot_ms - q->wait_ms, now.boot_ms)) {
        out->pb.unsettled = true;
    }
    describe(a, in, &p->core, out);
    if (!has_ticket && p->core.ticket.place == ticket.place) {
        out->reply.arrived_at_ms = 0; /* it has not waited */
    }
    if (p->core.lacking_part != 0) {
        describe_lack(a, &p->core, out);
    } else if (p->core.turn && p->core.plan != NULL) {
        describe_plan(a, &p->core, out);
    }
    place_destroy(p);
    return true;
}

/* --- Leave and List --- */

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

static void describe_waiter(const struct acting *a, struct place *p, Fly__V1__Waiter *out)
{
    fly__v1__waiter__init(out);
    out->subject = p->core.subject;
    out->demand = fly__v1__demand__unpack(NULL, p->packed_size, p->packed);
    FLY_CHECK(out->demand != NULL);
    out->arrived_at_ms = (int64_t)(p->core.ticket.arrived_us / 1000);
    out->position = line_position(&a->line, &p->core);
    out->turn = p->core.turn;
    out->at_quota = p->core.at_quota;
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
        decide(a, in->now.boot_ms);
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

const struct line *acting_line(const struct acting *a)
{
    return &a->line;
}
