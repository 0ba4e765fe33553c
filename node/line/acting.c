#include "node/line/acting.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/line_nodes.rpc.h"
#include "node/line/demand_wire.h"
#include "node/line/view.h"
#include "node/server/forward.h"
#include "proto/base/check.h"

enum { LIST_PAGE_MAX = 500, WAKE_BATCH_MAX = 512, WAKE_MS = 2000, WAKE_AGAIN_MS = 50 };

struct place {
    struct line_place core;
    size_t words;        /* of core.wanted */
    struct node_id edge; /* through which it has last asked */
    bool knows_turn;
    int64_t short_since_ms; /* since when it seems never to fit; LINE_NEVER: it may fit */
    size_t packed_size;
    uint8_t packed[]; /* as in struct read_demand */
};

struct acting {
    struct front *front;
    struct line line;
    struct view view;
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

struct acting *acting_create(struct front *f, int64_t now_ms)
{
    struct acting *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->front = f;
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

static void decide(struct acting *a, int64_t now_ms)
{
    if (!view_update(&a->view, a->front, now_ms) && now_ms < a->line.due_ms) {
        return;
    }
    for (struct place *p = next_place(a, NULL); p != NULL; p = next_place(a, p)) {
        size_set(a, p);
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
        return;
    }
    if (now.boot_ms >= a->line.due_ms || now.boot_ms >= view_deadline(&a->view, a->front)) {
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
    return a->line.count == 0
               ? INT64_MAX
               : earlier_ms(earlier_ms(a->line.due_ms, a->line.expiry_ms),
                            earlier_ms(a->wake_ms, view_deadline(&a->view, a->front)));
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

static struct place *place_create(const struct front_request *in, const struct line_ticket *ticket,
                                  const struct read_demand *read)
{
    struct place *p = calloc(1, sizeof *p + read->packed_size);

    FLY_CHECK(p != NULL);
    p->core.ticket = *ticket;
    memcpy(&p->core.demand, &read->demand, sizeof p->core.demand);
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

static void look(struct acting *a, const struct front_request *in, struct place *p,
                 struct acting_answer *out)
{
    if (a->line.count == 0 && in->now.boot_ms >= a->line.quiet_until_ms) {
        p->core.turn = true; /* the common case must not cost a copy of the catalog */
    } else {
        decide(a, in->now.boot_ms);
        size_set(a, p);
        out->pb.unsettled = line_look(&a->line, &a->view.core, &p->core, in->now.boot_ms);
    }
    describe(a, in, &p->core, out);
}

/* The catalog may lag behind a machine that was just added, so the verdict must last. Returns the
 * time until it counts, which is negative if the demand may fit. */
static int64_t until_impossible_ms(const struct acting *a, struct place *p, int64_t now_ms)
{
    if (p->core.capacity >= demand_needs(&p->core.demand) ||
        !view_is_complete(a->front, &p->core.demand)) {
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
        line_remove(&a->line, &p->core);
        place_destroy(p);
        return false;
    }
    out->pb.undecided_ms = undecided_ms > 0 ? (uint32_t)undecided_ms : 0;
    p->knows_turn = p->core.turn;
    describe(a, in, &p->core, out);
    return true;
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
    *out = (struct acting_answer){.pb = FLY__V1__NODE_WAIT_REPLY__INIT,
                                  .reply = FLY__V1__WAIT_REPLY__INIT};
    out->pb.reply = &out->reply;
    out->reply.ticket = out->ticket;
    out->reply.candidates = out->candidates;
    out->reply.machines = out->machines;
    if (q->look) {
        struct place *newcomer = place_create(in, &ticket, &read);
        look(a, in, newcomer, out);
        place_destroy(newcomer);
        return true;
    }
    struct place *p = take_place(a, in, &ticket, &read, now);
    if (p == NULL) {
        return false;
    }
    p->edge = *edge;
    return answer_place(a, in, p, out);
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
}

void acting_list(struct acting *a, const struct front_request *in)
{
    const Fly__V1__ListWaitersRequest *q = in->message;
    const bool sees_all = (in->user->scopes & TOKEN_SCOPE_READ) != 0;
    Fly__V1__ListWaitersReply reply = FLY__V1__LIST_WAITERS_REPLY__INIT;
    Fly__V1__Waiter waiters[LIST_PAGE_MAX];
    Fly__V1__Waiter *pointers[LIST_PAGE_MAX];
    uint64_t last_us = 0;

    if (a->line.count > 0) {
        decide(a, in->now.boot_ms);
    }
    for (struct place *p = next_place(a, NULL); p != NULL && reply.next == 0;
         p = next_place(a, p)) {
        if (p->core.ticket.arrived_us <= q->after ||
            (!sees_all && strcmp(p->core.subject, in->user->subject) != 0)) {
            continue;
        }
        if (reply.n_waiters == LIST_PAGE_MAX) {
            reply.next = last_us;
            continue;
        }
        describe_waiter(a, p, &waiters[reply.n_waiters]);
        pointers[reply.n_waiters] = &waiters[reply.n_waiters];
        reply.n_waiters++;
        last_us = p->core.ticket.arrived_us;
    }
    reply.waiters = pointers;
    reply.node = (char *)a->front->config.node_name;
    reply.incomplete = in->now.boot_ms < a->line.quiet_until_ms;
    rpc_call_reply(in->call, &reply.base);
    for (size_t i = 0; i < reply.n_waiters; i++) {
        fly__v1__demand__free_unpacked(waiters[i].demand, NULL);
    }
}
