/*
 * steps - Claim, Renew, Finish and DeclareReady. An edge sends each to the leader of the machine's
 * slice, where it becomes one step in the log.
 */
#include <string.h>

#include "fly/v1/tending.rpc.h"
#include "fly/v1/tending_nodes.rpc.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/slice/core/state/cleanings.h"
#include "node/tending/feature_state.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/teams.h"

/* What the four requests have in common. */
struct order {
    const char *machine;
    struct care_step step;
    const char *output;
};

/* The user's request, also of a call that an edge has forwarded. May be NULL. */
static const ProtobufCMessage *request_of(const struct rpc_call *call)
{
    const ProtobufCMessage *message = rpc_call_request(call);
    const ProtobufCMessage *const *wrapped =
        message_field(message, "request", PROTOBUF_C_TYPE_MESSAGE);

    return wrapped != NULL ? *wrapped : message;
}

static enum care_action action_of(Fly__V1__CleaningOutcome outcome)
{
    static const enum care_action actions[] = {0, CARE_SUCCEED, CARE_FAIL, CARE_GIVE_UP,
                                               CARE_LEAVE_DOWN};

    return (size_t)outcome < FLY_ARRAY_COUNT(actions) ? actions[outcome] : 0;
}

static struct order order_of(const ProtobufCMessage *request)
{
    if (request->descriptor == rpc_tending_claim.request) {
        const Fly__V1__ClaimCleaningRequest *q = (const void *)request;
        return (struct order){
            q->machine, {.action = CARE_LEASE, .lease = q->claim, .seconds = q->lease_s}, ""};
    }
    if (request->descriptor == rpc_tending_renew.request) {
        const Fly__V1__RenewCleaningRequest *q = (const void *)request;
        return (struct order){
            q->machine, {.action = CARE_RENEW, .lease = q->claim, .seconds = q->lease_s}, ""};
    }
    if (request->descriptor == rpc_tending_finish.request) {
        const Fly__V1__FinishCleaningRequest *q = (const void *)request;
        return (struct order){
            q->machine, {.action = action_of(q->outcome), .lease = q->claim}, q->output};
    }
    const Fly__V1__DeclareReadyRequest *q = (const void *)request;
    return (struct order){q->machine, {.action = CARE_DECLARE}, ""};
}

static void refuse_invalid(struct rpc_call *call, const char *message)
{
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "%s", message);
}

bool tending_take_output(struct rpc_call *call, const char *text, struct care_step *step)
{
    if (!note_ok(text) || !fly_copy_string(step->output, sizeof step->output, text)) {
        refuse_invalid(call, "the output must be one line of UTF-8, of at most 200 bytes");
        return false;
    }
    return true;
}

/* False: refused here. */
static bool take_order(struct rpc_call *call, struct order *out)
{
    if (request_of(call) == NULL) {
        refuse_invalid(call, "the field `request` is missing");
        return false;
    }
    *out = order_of(request_of(call));
    if (!tending_take_output(call, out->output, &out->step)) {
        return false;
    }
    const char *wrong = !fly_name_ok(out->machine) ? "a machine's name has 1 to 63 characters from "
                                                     "a-z, 0-9 and -"
                        : out->step.action == 0    ? "the outcome is missing"
                        : care_step_ok(&out->step) ? NULL
                        : out->step.lease == 0     ? "the claim must be a number other than 0"
                                                   : "the lease must be 1 to 3,600 seconds";
    if (wrong != NULL) {
        refuse_invalid(call, wrong);
    }
    return wrong == NULL;
}

/* --- answers --- */

static void fill_vm(const struct slice_state *s, uint32_t slot, const struct cleaning *c,
                    struct vm_message *out)
{
    const struct slice_machine *m = slice_machine_at(s, slot);
    struct vm vm = {.id = c->vm,
                    .cores = c->cores,
                    .memory_bytes = c->memory_bytes,
                    .reservation = c->reservation,
                    .state = VM_DESTROYED,
                    .destroyed_ms = c->ended_ms,
                    .whole = c->whole,
                    .reserved = true,
                    .devices = c->devices};

    memcpy(vm.name, c->name, sizeof vm.name);
    memcpy(vm.subject, c->subject, sizeof vm.subject);
    memcpy(vm.machine, m->name, sizeof vm.machine);
    memcpy(vm.region, m->region, sizeof vm.region);
    memcpy(vm.machine_address, slice_machine_details(s, slot)->address, sizeof vm.machine_address);
    if (c->whole) {
        devices_set_free(&vm.devices, true);
    }
    vm_message_fill(out, &vm);
    if (c->vm == 0) {
        out->id[0] = '\0';
    }
}

static void reply_lease(struct rpc_call *call, const struct slice_state *s, uint32_t slot,
                        uint64_t left_ms)
{
    Fly__V1__ClaimCleaningReply reply = FLY__V1__CLAIM_CLEANING_REPLY__INIT;
    Fly__V1__Cleaning cleaning = FLY__V1__CLEANING__INIT;
    const struct cleaning *leased = left_ms > 0 ? slice_leased_cleaning(s, slot) : NULL;
    struct vm_message vm;

    if (leased != NULL) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        fill_vm(s, slot, leased, &vm);
        cleaning.machine = vm.vm.machine;
        cleaning.region = vm.vm.region;
        cleaning.address = vm.vm.machine_address;
        cleaning.labels =
            (char *)(uintptr_t)labels_without_teams(slice_machine_details(s, slot)->labels);
        cleaning.share = !machine_cleans_whole(m);
        cleaning.limit_s = m->clean_s != 0 ? m->clean_s : leased->limit_s;
        cleaning.failures = slice_care_at(s, slot)->failures;
        cleaning.vm = &vm.pb;
        reply.cleaning = &cleaning;
        reply.left_ms = left_ms;
    }
    rpc_call_reply(call, &reply.base);
}

static void reply_declared(struct rpc_call *call, const struct slice_state *s, uint32_t slot,
                           const struct order *order, bool changed)
{
    Fly__V1__DeclareReadyReply reply = FLY__V1__DECLARE_READY_REPLY__INIT;
    struct care_message message;
    struct machine_care care;

    if (slot == SLICE_NONE) {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "`flyrpc machines` lists them", "no machine has the name %s",
                        order->machine);
        return;
    }
    slice_machine_care(s, slot, &care);
    reply.machine = (char *)(uintptr_t)order->machine;
    reply.changed = changed;
    reply.care = care_message_fill(&message, &care);
    rpc_call_reply(call, &reply.base);
}

/* `s` is NULL if there is no such machine. `logged`: the step has changed it. */
static void reply(struct rpc_call *call, const struct slice_state *s, bool logged)
{
    const struct order order = order_of(request_of(call));
    const uint32_t slot = s != NULL ? slice_machine_find(s, order.machine) : SLICE_NONE;
    const uint64_t left_ms =
        logged && s != NULL ? slice_lease_left_ms(s, slot, order.step.lease, order.step.seconds)
                            : 0;

    if (order.step.action == CARE_LEASE) {
        reply_lease(call, s, slot, left_ms);
    } else if (order.step.action == CARE_DECLARE) {
        reply_declared(call, s, slot, &order, logged);
    } else if (order.step.action == CARE_RENEW) {
        Fly__V1__RenewCleaningReply renewed = FLY__V1__RENEW_CLEANING_REPLY__INIT;
        renewed.left_ms = left_ms;
        rpc_call_reply(call, &renewed.base);
    } else {
        Fly__V1__FinishCleaningReply finished = FLY__V1__FINISH_CLEANING_REPLY__INIT;
        finished.accepted = logged;
        rpc_call_reply(call, &finished.base);
    }
}

void tending_step_answer(struct front *f, const struct owner_answer *a)
{
    struct direct_table *steps = &tending_state(f)->steps;
    struct rpc_call *call = front_slot_give(steps, a->cookie);

    if (call == NULL) {
        return;
    }
    struct owner *owner = router_owner(f->config.router, front_slot_slice(steps, a->cookie));
    if (a->code == OWNER_NOT_FOUND) {
        reply(call, NULL, false);
    } else if (a->code == OWNER_DONE_OK && owner != NULL) {
        reply(call, owner_state(owner), !a->replayed);
    } else if (a->code == OWNER_REFUSED) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again", "%s", a->text != NULL ? a->text : "the slice's owner refuses");
    } else {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                     "repeat the request",
                     "the outcome is not known: the slice's owner did not confirm the change");
    }
}

/* --- at the leader --- */

void tending_propose(struct front *f, uint32_t slice, const struct front_request *in,
                     const char *machine, const struct care_step *step, uint64_t cookie)
{
    struct owner_call call = {.kind = OWNER_MACHINE,
                              .machine_change = OWNER_MACHINE_CARE,
                              .cookie = cookie,
                              .care = step};

    (void)fly_copy_string(call.name, sizeof call.name, machine);
    (void)fly_copy_string(call.subject, sizeof call.subject, in->user->subject);
    router_call_here(f->config.router, slice, &call, in->now);
}

/* A held command that a lost log knew would soil the machine again after its cleaning. */
static bool may_have_lost_holder(struct front *f, uint32_t slice, const char *machine)
{
    struct owner *owner = router_owner(f->config.router, slice);
    const struct ledger *l = front_ledger(f);

    return owner_unfenced_loss(owner) != 0 ||
           cordons_fence(l, slice, ledger_locate(l, slice, machine)) != NULL;
}

static void decide(struct front *f, const struct front_request *in, uint32_t slice,
                   const struct order *order)
{
    struct direct_table *steps = &tending_state(f)->steps;

    if (order->step.action == CARE_LEASE && may_have_lost_holder(f, slice, order->machine)) {
        reply(in->call, NULL, false);
        return;
    }
    const uint64_t cookie = front_slot_take(steps, in->call);

    if (cookie == 0) {
        front_refuse_overloaded(in->call, "cleanings");
        return;
    }
    front_slot_await(steps, cookie, slice, in->now.boot_ms);
    tending_propose(f, slice, in, order->machine, &order->step, cookie);
}

static void serve_forwarded(struct front *f, const struct front_request *in)
{
    const uint32_t *slice = message_field(in->message, "slice", PROTOBUF_C_TYPE_UINT32);
    const ProtobufCBinaryData *hash =
        message_field(in->message, "token_hash", PROTOBUF_C_TYPE_BYTES);
    struct front_request of_user = *in;
    struct order order;

    if (!take_order(in->call, &order) || front_leader(f, in->call, *slice) == NULL) {
        return;
    }
    const uint32_t scopes = order.step.action == CARE_DECLARE ? TOKEN_SCOPE_ADMIN : TENDING_SCOPES;
    of_user.user = front_presented(f, in->call, scopes, *hash, in->now);
    if (of_user.user != NULL) {
        decide(f, &of_user, *slice, &order);
    }
}

/* --- at the edge --- */

/* While two slices have a machine, the copy that needs care may be the cordoned one. */
uint32_t tending_locate(const struct front *f, const char *name, struct catalog_machine *out)
{
    const struct catalog *c = f->config.catalog;
    uint32_t slices[2];
    uint32_t cursor = 0;

    if (catalog_machine_slices(c, name, slices, 2) > 1) {
        for (uint32_t slice; (slice = catalog_care_next(c, &cursor, out)) != 0;) {
            if (strcmp(out->name, name) == 0) {
                return slice;
            }
        }
    }
    return catalog_machine_lookup(c, name, out);
}

static void forward(struct front *f, const struct front_request *in, uint32_t slice)
{
    const struct rpc_method *method = front_method_of(f, in->call)->remote;
    union {
        Fly__V1__NodeClaimCleaningRequest lease;
        Fly__V1__NodeRenewCleaningRequest renew;
        Fly__V1__NodeFinishCleaningRequest finish;
        Fly__V1__NodeDeclareReadyRequest declare;
    } q;

    /* The four messages have the same fields. */
    protobuf_c_message_init(method->request, &q);
    q.lease.request = (void *)(uintptr_t)in->message;
    q.lease.slice = slice;
    front_forward_to_slice(f, in->call, slice,
                           (struct remote_call){.to = directory_leader(f->config.directory, slice),
                                                .method = method,
                                                .request = &q.lease.base,
                                                .timeout_ms = TENDING_CALL_MS});
}

static void serve(struct front *f, const struct front_request *in)
{
    struct catalog_machine machine;
    struct order order;

    if (!take_order(in->call, &order)) {
        return;
    }
    const uint32_t slice = tending_locate(f, order.machine, &machine);
    if (slice == 0 && absence_unheard(f) != 0) {
        struct refusal r;
        absence_refusal(f, absence_unheard(f), &r, "cannot find machine %s", order.machine);
        refusal_turn_away(in->call, &r);
    } else if (slice == 0) {
        reply(in->call, NULL, false);
    } else if (!front_may_be_in(in->call, in->user, machine.region)) {
        return;
    } else if (router_owner(f->config.router, slice) != NULL) {
        decide(f, in, slice, &order);
    } else {
        forward(f, in, slice);
    }
}

/* The end of a large job must not use up the rate that keeps the leases alive. */
const struct front_method care_step_methods[] = {
    {&rpc_tending_claim, .scope = TENDING_SCOPES, .route = ROUTE_EDGE, .unmetered = true,
     .remote = &rpc_tending_nodes_claim, .handle = serve},
    {&rpc_tending_renew, .scope = TENDING_SCOPES, .route = ROUTE_EDGE, .unmetered = true,
     .remote = &rpc_tending_nodes_renew, .handle = serve},
    {&rpc_tending_finish, .scope = TENDING_SCOPES, .route = ROUTE_EDGE, .unmetered = true,
     .remote = &rpc_tending_nodes_finish, .handle = serve},
    {&rpc_tending_declare_ready, .scope = TOKEN_SCOPE_ADMIN, .route = ROUTE_EDGE,
     .remote = &rpc_tending_nodes_declare_ready, .handle = serve},
    {&rpc_tending_nodes_claim, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded},
    {&rpc_tending_nodes_renew, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded},
    {&rpc_tending_nodes_finish, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded},
    {&rpc_tending_nodes_declare_ready, .roles = NODE_ROLE_EDGE, .handle = serve_forwarded},
    {.method = NULL},
};
