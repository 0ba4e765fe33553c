/*
 * front_extend - Extend and Lease at the edge: one call to the VM's slice, whose leader checks the
 * user again.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/admin/front_settings.h"
#include "node/server/handler.h"
#include "node/server/machine_vms.h"
#include "node/server/version_gate.h"
#include "node/slice/host.h"
#include "node/vms/extend_quota.h"
#include "node/vms/replacement.h"
#include "node/vms/vm.h"
#include "proto/base/time.h"
#include "proto/model/idle.h"
#include "proto/model/placing.h"
#include "proto/model/vmid.h"
#include "proto/model/workload.h"

static uint32_t max_ttl_of(const struct front *f, const struct gate_peer *user)
{
    return (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ? 0 : front_quota_ttl_s(f, user->subject);
}

/* Of a valid request, in whole seconds; 0: it names a duration. */
static uint32_t end_of(const Fly__V1__ExtendRequest *q)
{
    return (uint32_t)((q->ends_at_ms | q->until_ms) / 1000);
}

static bool keeps_later(const Fly__V1__ExtendRequest *q)
{
    return q->ttl_s == 0 && q->ends_at_ms == 0;
}

/* Of a valid request, which has only one; 0: it names an end. */
static uint32_t time_of(const Fly__V1__ExtendRequest *q)
{
    return q->ttl_s | q->at_least_s | q->add_s;
}

/* Never 0. Slices store it, so the formula must stay. */
static uint64_t addition_of(const Fly__V1__ExtendRequest *q)
{
    uint8_t input[4 + FLY_KEY_TEXT_MAX];
    uint8_t hash[crypto_generichash_BYTES_MIN];
    const size_t size = strnlen(q->key, FLY_KEY_TEXT_MAX);

    fly_store_u32(input, q->add_s);
    memcpy(input + 4, q->key, size);
    (void)crypto_generichash(hash, sizeof hash, input, 4 + size, NULL, 0);
    return fly_load_u64(hash) | 1;
}

/* Whether the request would move the VM's end beyond the bar, as the edge has counted that end. */
static bool passes_bar(const struct front *f, const Fly__V1__ExtendRequest *q,
                       const struct extension_bar *bar)
{
    const int64_t from_ms = q->add_s != 0 ? bar->vm.until_ms : front_wall_ms(f, host_now());
    const int64_t end_ms =
        end_of(q) != 0 ? booking_ms(end_of(q)) : from_ms + booking_ms(time_of(q));

    return (!keeps_later(q) || !bar->vm.open_ended) && end_ms > bar->clash.at_ms;
}

/* The bar as a longest life, which the log then enforces like a quota's time limit. */
static uint32_t life_within(const struct extension_bar *bar, uint32_t max_ttl_s)
{
    const int64_t life_s = (bar->clash.at_ms - bar->vm.from_ms) / 1000;

    return life_s < 1 ? 1 : max_ttl_s != 0 && max_ttl_s < life_s ? max_ttl_s : (uint32_t)life_s;
}

/* A maintenance counts against no quota, so its owner must still be an admin. */
bool front_may_extend(struct rpc_call *call, struct owner *owner, const struct gate_peer *user,
                      uint64_t vm)
{
    const struct slice_state *s = owner_state(owner);
    const uint32_t slot = slice_vm_find(s, vm);

    if (slot != SLICE_NONE && slice_record_at(s, slot)->tenure.maintenance &&
        (user->scopes & TOKEN_SCOPE_ADMIN) == 0) {
        front_turn_away(call, FLY_PERMISSION_DENIED, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                        "use a token with the scope admin",
                        "only an admin may extend a maintenance");
        return false;
    }
    return front_owns_vm(call, owner, user, vm);
}

static uint64_t ask_owner(struct front *f, struct rpc_call *call, struct extension extension,
                          const struct extension_bar *bar)
{
    const uint64_t vm = extension.vm;
    struct owner *owner = router_owner(f->config.router, vmid_tag(vm));
    struct owner_call c = {.kind = OWNER_EXTEND, .vm = vm};

    if (rpc_call_method(call) == &rpc_edge_extend) {
        const Fly__V1__ExtendRequest *q = (const Fly__V1__ExtendRequest *)rpc_call_request(call);
        /* Only the log knows the former end, and whether an addition is a repeat. */
        if (bar != NULL && q->add_s == 0 && !q->restore && passes_bar(f, q, bar)) {
            extend_quota_refuse(f, call, bar);
            return 0;
        }
        const int64_t left_s = end_of(q) - front_wall_ms(f, host_now()) / 1000;
        c.ttl_s = end_of(q) == 0 ? time_of(q) : left_s > 1 ? (uint32_t)left_s : 1;
        c.terms.until_s = end_of(q);
        c.terms.reserved = end_of(q) != 0; /* other terms cannot have an end on the wire */
        if (q->restore) {
            c.ttl_s = 1;
            c.terms = (struct vm_terms){.until_s = IDLE_FORMER_END_S, .reserved = true};
        }
        c.keeps_later = keeps_later(q);
        c.addition = q->add_s != 0 ? addition_of(q) : 0;
        c.max_ttl_s = max_ttl_of(f, front_user(call));
    } else {
        const Fly__V1__LeaseRequest *q = (const Fly__V1__LeaseRequest *)rpc_call_request(call);
        c.releases = q->lease_s == 0;
        c.time_is_up = q->time_is_up;
        c.kind = c.releases ? OWNER_DESTROY : OWNER_RENEW;
        c.ttl_s = q->keep_s;
        c.max_ttl_s = q->keep_s != 0 ? max_ttl_of(f, front_user(call)) : 0;
        c.terms.lease_s = q->lease_s;
    }
    if (bar != NULL) {
        c.max_ttl_s = life_within(bar, c.max_ttl_s);
        c.firm_ttl_s = life_within(bar, 0);
    }
    if (owner == NULL || front_may_extend(call, owner, front_user(call), vm)) {
        front_change_begin(f, call, &c, host_now());
    }
    return c.cookie;
}

static void begin(struct front *f, struct rpc_call *call, uint64_t vm)
{
    if (rpc_call_method(call) == &rpc_edge_extend ||
        ((const Fly__V1__LeaseRequest *)rpc_call_request(call))->keep_s != 0) {
        extend_quota_check(f, call, (struct extension){.vm = vm}, ask_owner);
    } else {
        (void)ask_owner(f, call, (struct extension){.vm = vm}, NULL);
    }
}

static void found(struct front *f, const struct front_request *in, const struct vm *vm)
{
    if (front_may_use(in, vm)) {
        begin(f, in->call, vm->id);
    }
}

/* A whole id needs no look-up, unless the token has a region, which no leader checks. */
static void find(struct front *f, const struct front_request *in, const char *vm)
{
    uint64_t id = 0;

    if (vmid_parse(vm, &id) && in->user->region[0] == '\0' &&
        streams_find(f->config.streams, vmid_tag(id)) != NULL) {
        begin(f, in->call, id);
    } else {
        front_look_up(f, in->call, found, vm, NULL, in->now);
    }
}

static void refuse_invalid(struct rpc_call *call, const char *message)
{
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "%s", message);
}

static void extend(struct front *f, const struct front_request *in)
{
    const Fly__V1__ExtendRequest *q = in->message;
    const int64_t end_ms = q->ends_at_ms | q->until_ms;
    const int64_t left_s = end_ms / 1000 - front_wall_ms(f, in->now) / 1000;

    if ((q->ttl_s != 0) + (q->at_least_s != 0) + (q->add_s != 0) + (q->ends_at_ms != 0) +
            (q->until_ms != 0) + (q->restore != 0) >
        1) {
        refuse_invalid(
            in->call, "set only one of ttl_s, at_least_s, add_s, ends_at_ms, until_ms and restore");
    } else if (end_ms != 0 &&
               (left_s < 1 || left_s > WORKLOAD_TTL_MAX_S || end_ms / 1000 > UINT32_MAX)) {
        refuse_invalid(in->call, "the end must be in the future, and at most 366 days from now");
    } else if (end_ms == 0 && !q->restore && (time_of(q) == 0 || time_of(q) > WORKLOAD_TTL_MAX_S)) {
        refuse_invalid(in->call, "the time must be from 1 second to 366 days");
    } else if ((q->add_s != 0) != (q->key[0] != '\0') || strlen(q->key) > FLY_KEY_TEXT_MAX) {
        refuse_invalid(in->call, "add_s needs a key of 1 to 256 bytes, and nothing else takes one");
    } else if ((end_ms == 0 || front_requires(f, in->call, CHANGE_EXTEND_UNTIL)) &&
               (!q->restore || front_requires(f, in->call, CHANGE_IDLE_RESERVATIONS))) {
        find(f, in, q->vm);
    }
}

/* NOT_FOUND makes a holder kill its command, so an edge that has just started must not say it. */
static bool may_miss_slice(const struct front *f, const char *vm)
{
    uint64_t id = 0;

    return vmid_parse(vm, &id) && streams_find(f->config.streams, vmid_tag(id)) == NULL &&
           (!streams_complete(f->config.streams) || f->config.misses_members(f->config.agent_user));
}

static void lease(struct front *f, const struct front_request *in)
{
    const Fly__V1__LeaseRequest *q = in->message;

    if (q->keep_s != 0 && (q->release || q->lease_s != 0 || q->keep_s > WORKLOAD_TTL_MAX_S)) {
        refuse_invalid(in->call, "keep_s must be at most 366 days, and excludes the other fields");
    } else if ((q->release || q->keep_s != 0) == (q->lease_s != 0) ||
               q->lease_s > FLY_LEASE_MAX_S) {
        refuse_invalid(in->call, "ask either for a lease of 1 second to a day, or for a release");
    } else if (q->time_is_up && !q->release) {
        refuse_invalid(in->call, "time_is_up needs release");
    } else if (may_miss_slice(f, q->vm)) {
        front_turn_away(in->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again", "this node has not heard of the VM's slice yet");
    } else {
        find(f, in, q->vm);
    }
}

static uint64_t refuse_too_long(struct front *f, struct rpc_call *call, struct extension extension,
                                const struct extension_bar *bar)
{
    const uint64_t left_ms = extension.left_ms;
    const struct gate_peer *user = front_user(call);
    char limit[FLY_TIME_TEXT_SIZE];
    char left[FLY_TIME_TEXT_SIZE];
    char hint[REFUSAL_TEXT_SIZE] = "ask an admin to extend it";
    const bool restores = rpc_call_method(call) == &rpc_edge_extend &&
                          ((const Fly__V1__ExtendRequest *)rpc_call_request(call))->restore;

    if (bar != NULL && (restores || life_within(bar, max_ttl_of(f, user)) != max_ttl_of(f, user))) {
        extend_quota_refuse(f, call, bar);
        return 0;
    }
    if (max_ttl_of(f, user) == 0) {
        refuse_invalid(call, "the end must be at most 366 days from now");
        return 0;
    }
    fly_duration_format(max_ttl_of(f, user), limit);
    fly_duration_format((uint32_t)(left_ms / 1000), left);
    if (left_ms >= 1000) {
        (void)snprintf(hint, sizeof hint, "extend it by less than %s, or ask an admin", left);
    }
    front_refuse(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false, hint,
                 "%s's quota limits a reservation to %s from its start", user->subject, limit);
    return 0;
}

static void refuse_ended(struct front *f, struct rpc_call *call, const struct vm *vm)
{
    char id[VMID_TEXT_SIZE];
    struct refusal r;

    vmid_format(vm->id, id);
    refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_VM_ENDED, false,
                "reserve a machine again", "VM %s %s%s, so it cannot be extended%s%s", id,
                vm->revoked_by[0] != '\0' ? "was destroyed by " : "has ended", vm->revoked_by,
                vm->end_reason[0] != '\0' ? "; reason: " : "", vm->end_reason);
    replacement_refuse(f, call, &r, vm->id, vm->subject);
}

/* The answer has the booking, which may be the very VM that was to be extended. */
static void refuse_booked(const struct front *f, struct rpc_call *call,
                          const struct owner_answer *a)
{
    const bool may_read = (front_user(call)->scopes & TOKEN_SCOPE_READ) != 0;
    Fly__V1__Obstacle obstacle = FLY__V1__OBSTACLE__INIT;
    char hint[REFUSAL_TEXT_SIZE] = "reserve another machine";
    char left[FLY_TIME_TEXT_SIZE];
    struct machine_booking booking;
    struct catalog_machine m;
    struct refusal r;

    machine_booking_of(&a->vm, &booking);
    if (a->vm.id == a->vm_id) {
        front_refuse(
            call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_BOOKED, false,
            "reschedule it instead, which keeps the present time if the new one is refused",
            "the booking %s has not started, so it cannot be extended", booking.id);
        return;
    }
    if (a->left_ms >= 1000) {
        fly_duration_format((uint32_t)(a->left_ms / 1000), left);
        (void)snprintf(hint, sizeof hint, "it can end at most %s from now", left);
    }
    refusal_set(&r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_BOOKED, false, hint,
                "%s is booked%s%s", a->vm.machine, may_read ? " by " : "",
                may_read ? booking.subject : "");
    refusal_add_period(&r, booking.starts_ms, booking.ends_ms);
    Fly__V1__Holder holder = machine_booking_message(&booking);
    obstacle.machine = (char *)(uintptr_t)a->vm.machine;
    obstacle.bookings = (Fly__V1__Holder *[]){&holder};
    obstacle.n_bookings = 1;
    obstacle.holders_incomplete = true;
    obstacle.why_not = (char *[]){(char *)(uintptr_t)placing_code(PLACING_BOOKED)};
    obstacle.n_why_not = 1;
    obstacle.no_time = FLY__V1__NO_TIME__NO_TIME_UNKNOWN; /* an extension has no later start */
    if (catalog_machine_lookup(f->config.catalog, a->vm.machine, &m) != 0) {
        obstacle.clean_s = m.care->clean_s;
        obstacle.free_until_ms =
            a->left_ms >= 1000 ? booking_boundary_ms(a->vm.starts_s, obstacle.clean_s) : 0;
    }
    r.obstacles = (Fly__V1__Obstacle *[]){&obstacle};
    r.obstacles_shown = r.obstacle_count = may_read;
    refusal_send(call, &r);
}

static void answered(struct front *f, struct rpc_call *call, const struct owner_answer *a,
                     struct owner_now now)
{
    const bool extends = rpc_call_method(call) == &rpc_edge_extend;
    Fly__V1__ExtendReply extended = FLY__V1__EXTEND_REPLY__INIT;
    Fly__V1__LeaseReply leased = FLY__V1__LEASE_REPLY__INIT;
    struct vm_message vm;

    (void)now;
    if (a->code == OWNER_REFUSED && a->status == FLY_OUT_OF_RANGE) {
        extend_quota_check(f, call, (struct extension){a->vm_id, a->left_ms}, refuse_too_long);
    } else if (a->code == OWNER_REFUSED && a->status == FLY_ALREADY_EXISTS && a->vm.id != 0) {
        refuse_booked(f, call, a);
    } else if (a->code != OWNER_VM) {
        front_change_refuse(f, call, a);
    } else if (extends && (a->vm.state == VM_DESTROYED || a->vm.revoked_by[0] != '\0')) {
        refuse_ended(f, call, &a->vm);
    } else if (a->kind == OWNER_DESTROY && a->vm.held && a->vm.state != VM_DESTROYED) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_NONE, true,
                     "repeat the request, which then releases the VM",
                     "the VM was revoked just before it could be kept");
    } else {
        front_vm_fill(f, &vm, &a->vm);
        extended.vm = leased.vm = &vm.pb;
        extended.unchanged = a->replayed;
        leased.left_ms = a->left_ms;
        rpc_call_reply(call, extends ? &extended.base : &leased.base);
    }
}

const struct front_method extend_methods[] = {
    {&rpc_edge_extend, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE, .answer = answered,
     .handle = extend},
    /* A user's other calls must not use up the rate that keeps the leases alive. */
    {&rpc_edge_lease, .scope = TOKEN_SCOPE_LAUNCH, .route = ROUTE_EDGE, .unmetered = true,
     .answer = answered, .handle = lease},
    {.method = NULL},
};
