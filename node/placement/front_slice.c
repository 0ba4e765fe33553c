/*
 * front_slice - the Slice service: what other nodes ask the owner that is hosted here.
 *
 * A user's token is verified here again: an edge is not taken at its word for a subject (DESIGN
 * 3.9). Whoever does not lead the slice says so at once, with who does: nothing was done then.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/device_wire.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/placement/front_bookable.h"
#include "node/placement/launch.h"
#include "node/server/handler.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "node/vms/vm.h"
#include "proto/base/check.h"
#include "proto/model/booking.h"
#include "proto/model/env.h"
#include "proto/model/failover.h"

enum {
    REPLAY_DEFAULT = 256,
    REPLAY_MAX = 4096,
    REPLAY_BYTES_MAX = 256 * 1024,
    MACHINES_PAGE = 1024,
};

/* --- Present --- */

static void front_present(struct front *f, const struct front_request *in)
{
    const Fly__V1__PresentRequest *q = in->message;
    struct gate_refusal why = {.reason = GATE_NONE};
    struct gate_peer user;
    uint8_t hash[TOKEN_HASH_SIZE];
    Fly__V1__PresentReply reply = FLY__V1__PRESENT_REPLY__INIT;

    if (gate_admit(&f->gate, front_wall_ms(f, in->now), q->token, strlen(q->token), &user, &why) !=
        FLY_OK) {
        front_turn_away(in->call, why.error.status, (Fly__V1__Reason)why.reason,
                        why.reason == GATE_RATE, NULL, "%s", why.error.text);
        return;
    }
    peer_token_hash(q->token, hash);
    peer_present(rpc_call_peer(in->call), hash, &user);
    reply.hash = (ProtobufCBinaryData){.len = sizeof hash, .data = hash};
    rpc_call_reply(in->call, &reply.base);
}

/* --- Call --- */

/* What a user must have shown for a call of this kind, any of it; 0: nodes settle it among
 * themselves. `run`: the same for the workload that it brings, or 0. */
static uint32_t scope_of(const struct owner_call *c, uint32_t run, bool undoes)
{
    switch (c->kind) {
    case OWNER_OPEN:
    case OWNER_EARMARK:
        return run != 0 ? run : TOKEN_SCOPE_LAUNCH;
    case OWNER_BIND:
    case OWNER_COMMIT:
    case OWNER_CANCEL:
        return TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN;
    case OWNER_DESTROY:
        return TOKEN_SCOPE_DESTROY | (c->releases ? TOKEN_SCOPE_LAUNCH : 0) |
               (undoes ? TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_RUN : 0);
    case OWNER_EXTEND:
        return c->shortens == SHORTENS_NOT
                   ? TOKEN_SCOPE_LAUNCH
                   : TOKEN_SCOPE_ADMIN | (c->shortens == SHORTENS_IDLE ? TOKEN_SCOPE_TEND : 0);
    case OWNER_RENEW:
        return TOKEN_SCOPE_LAUNCH;
    case OWNER_ACCESS:
        return TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_ADMIN;
    case OWNER_WANT:
        return TOKEN_SCOPE_RUN;
    case OWNER_CLOSE:
    case OWNER_DONE:
    case OWNER_RELEASE:
    case OWNER_MACHINE:
    case OWNER_LOSS:
    case OWNER_OBSERVE:
    default:
        return 0;
    }
}

/* A DESTROY that knows the VM's key ends the launch of this key. */
static bool undoes_launch(const struct slice_state *s, const struct owner_call *c)
{
    const struct slice_record *r = slice_record_at(s, slice_vm_find(s, c->vm));

    return c->kind == OWNER_DESTROY && r->kind == RECORD_VM && key_equal(&r->key, &c->key) &&
           strcmp(r->subject, c->subject) == 0;
}

/* False: refused here. */
static bool user_agrees(struct front *f, struct rpc_call *call, struct owner *owner,
                        struct owner_call *c, uint32_t run_scopes, ProtobufCBinaryData hash,
                        struct owner_now now)
{
    const bool undoes = undoes_launch(owner_state(owner), c);
    const uint32_t scope = scope_of(c, run_scopes, undoes);

    if (scope == 0) {
        return true;
    }
    const bool for_other = c->by[0] != '\0';
    const bool extends = c->kind == OWNER_EXTEND && c->shortens == SHORTENS_NOT;
    const bool is_personal = c->kind == OWNER_RENEW || c->kind == OWNER_ACCESS || c->releases;
    const struct gate_peer *user =
        front_presented(f, call, for_other ? TOKEN_SCOPE_ADMIN : scope, hash, now);
    if (user == NULL || (is_personal && !front_owns_vm(call, owner, user, c->vm)) ||
        (extends && !front_may_extend(call, owner, user, c->vm)) ||
        (c->kind == OWNER_WANT && !front_may_operate_here(f, call, owner, user, c->vm)) ||
        (c->kind == OWNER_DESTROY && !front_may_destroy(f, call, owner, user, c->vm))) {
        return false;
    }
    if ((c->kind == OWNER_OPEN || c->kind == OWNER_EARMARK) &&
        !front_may_be_in(call, user, c->region)) {
        return false;
    }
    if (c->terms.calendar == CALENDAR_LONG && (user->scopes & TOKEN_SCOPE_ADMIN) != 0) {
        c->terms.calendar = CALENDAR_ADMIN;
    }
    if (c->kind == OWNER_DESTROY && !undoes) { /* it may come without: the token tells */
        memcpy(c->subject, user->subject, sizeof c->subject);
    }
    if (strcmp(user->subject, for_other ? c->by : c->subject) != 0) {
        front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_TOKEN_INVALID, false,
                        NULL, "the token's subject does not match the call's subject");
        return false;
    }
    return true;
}

/* A successor has no user. A peer that shares this log could write it there anyway. False: refused
 * here. */
static bool succession_agrees(const struct front *f, struct rpc_call *call, uint32_t slice,
                              const struct owner_call *c)
{
    const struct peer *peer = rpc_call_peer(call);

    if (scope_of(c, 0, false) == 0 ||
        ((c->kind == OWNER_EARMARK || c->kind == OWNER_COMMIT) &&
         failover_seconds(c->labels) != 0 && peer->node.slice_tag != 0 && slice == f->config.tag &&
         host_shares(f->host))) {
        return true;
    }
    rpc_call_turn_away(call, FLY_PERMISSION_DENIED,
                       "only peers with replicated logs can launch replacement VMs",
                       (struct fly_bytes){.size = 0});
    return false;
}

/* `run` NULL: nothing runs in it. */
static void serve(struct front *f, struct rpc_call *call, const Fly__V1__SliceCallRequest *q,
                  const Fly__V1__SliceRunRequest *run, struct owner_now now)
{
    struct owner_call c;
    struct fly_error error;
    struct front_needs needs = {0};

    struct owner *owner = front_leader(f, call, q->slice);
    if (owner == NULL) {
        return;
    }
    if (slice_call_read(q, &c, &error) != FLY_OK) {
        front_turn_away(call, error.status, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL, "%s",
                        error.text);
        return;
    }
    if (run != NULL) {
        c.succeeds = false;
        c.terms = (struct vm_terms){.whole = false};
        c.description = (struct fly_bytes){run->workload.data, run->workload.len};
        c.env = (struct fly_bytes){run->env.data, run->env.len};
        if (!front_workload(call, c.description, &c.workload, &needs)) {
            return;
        }
    }
    if (c.succeeds ? !succession_agrees(f, call, q->slice, &c)
                   : !user_agrees(f, call, owner, &c, needs.scopes, q->token_hash, now)) {
        return;
    }
    /* The edge may have another regions file. The key may still have its VM. */
    if (run == NULL && !c.succeeds && !is_maintenance(&c.terms) &&
        (c.kind == OWNER_OPEN || c.kind == OWNER_EARMARK) &&
        catalog_region_offline(catalog_region_find(f->config.catalog, c.region))) {
        c.purpose = PURPOSE_KEY;
    }
    c.cookie = front_slot_take(&f->served, call);
    if (c.cookie == 0) {
        front_turn_away(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, true,
                        NULL, "too many calls are in progress on this slice owner");
        return;
    }
    router_call_here(f->config.router, q->slice, &c, now);
}

static void front_slice_call(struct front *f, const struct front_request *in)
{
    serve(f, in->call, (const Fly__V1__SliceCallRequest *)rpc_call_request(in->call), NULL,
          in->now);
}

static void front_slice_run(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceRunRequest *q = in->message;
    bool opens = q->call != NULL && (q->call->kind == OWNER_OPEN || q->call->kind == OWNER_EARMARK);

    if (q->env.len > ENV_SEALED_MAX) {
        rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT,
                           "environment variables are limited to 376 KiB",
                           (struct fly_bytes){.size = 0});
    } else if (!opens) {
        rpc_call_turn_away(in->call, FLY_INVALID_ARGUMENT,
                           "only OPEN and EARMARK calls can include a workload",
                           (struct fly_bytes){.size = 0});
    } else {
        serve(f, in->call, q->call, q, in->now);
    }
}

void front_served_answer(struct front *f, const struct owner_answer *answer)
{
    struct rpc_call *call = front_slot_give(&f->served, answer->cookie);
    struct slice_answer_message message;
    struct vm_message *others = NULL;
    Fly__V1__Vm **pointers = NULL;

    if (call == NULL) {
        return;
    }
    slice_answer_fill(&message, answer);
    if (answer->more > 0) {
        others = calloc(answer->more, sizeof *others);
        pointers = calloc(answer->more, sizeof *pointers);
        FLY_CHECK(others != NULL && pointers != NULL);
        for (uint32_t i = 0; i < answer->more; i++) {
            vm_message_fill(&others[i], &answer->others[i]);
            pointers[i] = &others[i].pb;
        }
        message.pb.others = pointers;
        message.pb.n_others = answer->more;
    }
    rpc_call_reply(call, &message.pb.base);
    free(others);
    free(pointers);
}

void front_served_abandon(struct front *f)
{
    for (uint32_t i = 0; i < f->served.fresh && f->served.count > 0; i++) {
        const struct owner_answer unknown = {.code = OWNER_UNKNOWN,
                                             .cookie = front_slot_cookie(&f->served, i)};
        const struct rpc_call *call = f->served.slots[i].call;
        if (call != NULL && rpc_call_method(call) != &rpc_slice_call &&
            rpc_call_method(call) != &rpc_slice_run) {
            rpc_call_fail(front_slot_give(&f->served, unknown.cookie), FLY_UNAVAILABLE,
                          "the node is stopping", (struct fly_bytes){.size = 0});
        } else {
            front_served_answer(f, &unknown);
        }
    }
}

/* --- reads: the stream's repair, machines, VMs --- */

static void front_replay(struct front *f, const struct front_request *in)
{
    const Fly__V1__ReplayRequest *q = in->message;
    struct owner *owner = front_leader(f, in->call, q->slice);
    Fly__V1__ReplayReply reply = FLY__V1__REPLAY_REPLY__INIT;
    uint32_t limit = REPLAY_DEFAULT;
    uint64_t first = 0;
    uint64_t last = 0;

    if (owner == NULL) { /* the call is over, and its request with it */
        return;
    }
    limit = q->limit == 0 ? limit : q->limit < REPLAY_MAX ? q->limit : REPLAY_MAX;
    const struct slice_totals *sum = slice_totals(owner_state(owner));
    owner_events_range(owner, &first, &last);
    reply.incarnation = sum->incarnation;
    reply.last = sum->seq;
    reply.from = q->from;
    reply.to = q->from - 1;
    reply.below = q->incarnation != sum->incarnation || q->from < first || q->from == 0;
    uint8_t *out = NULL;
    if (!reply.below && q->from <= last) {
        uint64_t to = last - q->from < limit ? last : q->from + limit - 1;
        uint8_t head[EVENT_HEAD_BYTES_MAX];
        uint8_t body[EVENT_BODY_BYTES_MAX];
        size_t size = 0;
        out = malloc(REPLAY_BYTES_MAX + EVENT_HEAD_BYTES_MAX);
        FLY_CHECK(out != NULL);
        uint8_t *at = out + EVENT_HEAD_BYTES_MAX; /* the head's size is known at the end */
        uint64_t seq = q->from;
        for (; seq <= to && size + EVENT_BODY_BYTES_MAX <= REPLAY_BYTES_MAX; seq++) {
            struct event event;
            FLY_CHECK(owner_event(owner, seq, &event));
            size_t n = event_encode(&event, body);
            memcpy(at + size, body, n);
            size += n;
        }
        reply.to = seq - 1;
        size_t head_size = event_head_encode(sum->tag, sum->incarnation, q->from, reply.to, head);
        memcpy(at - head_size, head, head_size);
        reply.events = (ProtobufCBinaryData){.len = head_size + size, .data = at - head_size};
    }
    rpc_call_reply(in->call, &reply.base);
    free(out);
}

/* Which slices this node knows of, whoever leads them. */
static void tell_known(struct front *f, struct rpc_call *call)
{
    Fly__V1__MachinesReply reply = FLY__V1__MACHINES_REPLY__INIT;
    uint32_t count = seen_count(f->config.seen);
    Fly__V1__KnownSlice *known = calloc((size_t)count + 1, sizeof *known);
    Fly__V1__KnownSlice **pointers = calloc((size_t)count + 1, sizeof *pointers);

    FLY_CHECK(known != NULL && pointers != NULL);
    for (uint32_t i = 0; i < count; i++) {
        const struct seen_slice *s = seen_at(f->config.seen, i);
        if (s->forgotten || s->logs[0].incarnation == 0) {
            continue;
        }
        Fly__V1__KnownSlice *to = &known[reply.n_known];
        *to = (Fly__V1__KnownSlice)FLY__V1__KNOWN_SLICE__INIT;
        to->slice = s->tag;
        to->incarnation = s->logs[0].incarnation;
        to->seq = s->logs[0].seq;
        pointers[reply.n_known++] = to;
    }
    reply.known = pointers;
    rpc_call_reply(call, &reply.base);
    free(pointers);
    free(known);
}

static void front_slice_host(struct front *f, const struct front_request *in)
{
    Fly__V1__HostReply reply = FLY__V1__HOST_REPLY__INIT;
    struct host_facts facts;
    struct host_message message;

    if (f->issues) {
        reply.issuer_proof = (ProtobufCBinaryData){sizeof f->issuer_proof, f->issuer_proof};
    }
    if (hosts_own(f->config.hosts, &facts)) {
        host_facts_fill(&message, &facts);
        reply.slice = facts.slice;
        reply.machine = facts.machine;
        reply.host = &message.pb;
    }
    rpc_call_reply(in->call, &reply.base);
}

static void tell_devices(const struct slice_state *s, uint32_t slot, struct devices_message *room,
                         Fly__V1__SliceMachine *to)
{
    struct devices devices;

    slice_machine_devices(s, slot, &devices);
    if (devices_given(&devices)) {
        to->devices = devices_message_fill(room, &devices);
    }
}

static void front_machines(struct front *f, const struct front_request *in)
{
    const Fly__V1__MachinesRequest *q = in->message;

    if (q->slice == 0) {
        tell_known(f, in->call);
        return;
    }
    struct owner *owner = front_leader(f, in->call, q->slice);
    Fly__V1__MachinesReply reply = FLY__V1__MACHINES_REPLY__INIT;

    if (owner == NULL) {
        return;
    }
    const struct slice_state *s = owner_state(owner);
    Fly__V1__SliceMachine *machines = calloc(MACHINES_PAGE, sizeof *machines);
    Fly__V1__SliceMachine **pointers = calloc(MACHINES_PAGE, sizeof *pointers);
    struct {
        struct devices_message devices;
        struct machine_care care;
        struct care_message message;
    } *texts = calloc(MACHINES_PAGE, sizeof *texts);
    FLY_CHECK(machines != NULL && pointers != NULL && texts != NULL);
    uint32_t slot = q->after;
    for (; slot < slice_machine_slots(s) && reply.n_machines < MACHINES_PAGE; slot++) {
        const struct slice_machine *m = slice_machine_at(s, slot);
        if (m->name[0] == '\0') {
            continue;
        }
        Fly__V1__SliceMachine *to = &machines[reply.n_machines];
        *to = (Fly__V1__SliceMachine)FLY__V1__SLICE_MACHINE__INIT;
        to->name = (char *)m->name;
        to->region = (char *)m->region;
        to->cores = m->cores;
        to->cores_free = machine_cores_free(m);
        to->extra_millicores_free = machine_extra_millicores(m);
        to->memory_bytes = m->memory_bytes;
        to->memory_free_bytes = machine_memory_free(m);
        to->cordoned = m->cordoned;
        to->lease_s = m->lease_s;
        to->booked_s = m->booked_s;
        to->labels = (char *)slice_machine_details(s, slot)->labels;
        to->address = (char *)slice_machine_details(s, slot)->address;
        tell_devices(s, slot, &texts[reply.n_machines].devices, to);
        slice_machine_care(s, slot, &texts[reply.n_machines].care);
        to->clean_s = m->clean_s;
        to->care =
            care_message_fill(&texts[reply.n_machines].message, &texts[reply.n_machines].care);
        pointers[reply.n_machines++] = to;
    }
    reply.incarnation = slice_totals(s)->incarnation;
    reply.seq = slice_totals(s)->seq;
    reply.founded_ms = slice_totals(s)->founded_ms;
    reply.machines = pointers;
    reply.next = slot < slice_machine_slots(s) ? slot : 0;
    rpc_call_reply(in->call, &reply.base);
    free(texts);
    free(pointers);
    free(machines);
}

static void front_slice_list(struct front *f, const struct front_request *in)
{
    const Fly__V1__SliceListRequest *q = in->message;
    struct owner *owner = front_leader(f, in->call, q->slice);

    if (owner != NULL) { /* else the call is over, and its request with it */
        front_tell_vms(in->call, owner, q);
    }
}

const struct front_method slice_methods[] = {
    /* A key holder presents a token to mark an invite as used. */
    {&rpc_slice_present, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER | NODE_ROLE_ADMIT,
     .handle = front_present},
    {&rpc_slice_call, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER | NODE_ROLE_ADMIT,
     .handle = front_slice_call},
    {&rpc_slice_run, .roles = NODE_ROLE_EDGE, .handle = front_slice_run},
    {&rpc_slice_replay, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER | NODE_ROLE_DASH,
     .handle = front_replay},
    {&rpc_slice_machines, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER | NODE_ROLE_DASH,
     .handle = front_machines},
    {&rpc_slice_host, .roles = NODE_ROLE_EDGE | NODE_ROLE_DASH | NODE_ROLE_ADMIT,
     .handle = front_slice_host},
    {&rpc_slice_list, .roles = NODE_ROLE_EDGE | NODE_ROLE_PEER | NODE_ROLE_DASH,
     .handle = front_slice_list},
    {&rpc_slice_bookable, .roles = NODE_ROLE_EDGE, .handle = front_slice_bookable},
    {.method = NULL},
};
