/*
 * front_destroy - Destroy and Want at the edge, once the VM is known: one call to its slice's
 * owner.
 */
#include "fly/v1/edge.rpc.h"
#include "node/admin/front_settings.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/server/handler.h"
#include "node/server/steps.h"
#include "node/vms/replacement.h"
#include "node/vms/vm.h"
#include "proto/base/bytes.h"
#include "proto/model/cordon_note.h"
#include "proto/model/vmid.h"

static void refuse_unreached(const struct front *f, struct rpc_call *call, uint32_t slice)
{
    struct refusal r;

    if (f->config.defer(f->config.agent_user, call, slice)) {
        return;
    }
    absence_refusal(f, slice, &r, "cannot %s",
                    rpc_call_method(call) == &rpc_edge_login ? "record the use of the invite"
                                                             : "change the VM");
    /* The first attempt of a repeated call may have arrived. */
    (rpc_call_user(call) != NULL ? refusal_send : refusal_turn_away)(call, &r);
}

void front_change_begin(struct front *f, struct rpc_call *call, struct owner_call *c,
                        struct owner_now now)
{
    c->cookie = front_slot_take(&f->directs, call);
    if (c->cookie == 0) {
        front_refuse_overloaded(call, "calls");
        return;
    }
    front_slot_await(&f->directs, c->cookie, vmid_tag(c->vm), now.boot_ms);
    steps_put_vm(f->steps, rpc_call_trace(call), c->vm);
    (void)fly_copy_string(c->subject, sizeof c->subject, front_user(call)->subject);
    if (!router_call(f->config.router, vmid_tag(c->vm), c, front_token(call), call, now)) {
        refuse_unreached(f, front_slot_give(&f->directs, c->cookie), vmid_tag(c->vm));
    }
}

static bool needs_ownership(const struct front *f, const struct fly_workload *workload,
                            bool is_maintenance)
{
    return workload_given(workload) || is_maintenance || front_only_owners_destroy(f);
}

bool front_may_destroy(const struct front *f, struct rpc_call *call, struct owner *owner,
                       const struct gate_peer *user, uint64_t vm)
{
    const struct slice_state *s = owner_state(owner);
    const uint32_t slot = slice_vm_find(s, vm);
    const struct slice_record *r = slice_record_at(s, slot);

    return slot == SLICE_NONE || !needs_ownership(f, &r->workload, r->tenure.maintenance) ||
           front_owns_vm(call, owner, user, vm);
}

static void front_destroy_begin(struct front *f, struct rpc_call *call, uint64_t vm, bool releases,
                                struct owner_now now)
{
    const Fly__V1__DestroyRequest *q = (const Fly__V1__DestroyRequest *)rpc_call_request(call);
    struct owner_call destroy = {
        .kind = OWNER_DESTROY, .vm = vm, .note = q->reason, .releases = releases};
    struct owner *owner = router_owner(f->config.router, vmid_tag(vm));

    /* If another node leads the slice, that node checks the ownership. */
    if (owner == NULL || front_may_destroy(f, call, owner, front_user(call), vm)) {
        front_change_begin(f, call, &destroy, now);
    }
}

static void destroy_found(struct front *f, const struct front_request *in, const struct vm *vm)
{
    const Fly__V1__DestroyRequest *q = (const Fly__V1__DestroyRequest *)rpc_call_request(in->call);
    const bool releases = q->force && vm->held;

    if (releases || needs_ownership(f, &vm->workload, vm->maintenance)
            ? front_may_use(in, vm)
            : front_may_be_in(in->call, in->user, vm->region)) {
        front_destroy_begin(f, in->call, vm->id, releases, in->now);
    }
}

/* No slice leader checks a token's region, and a leader may not know an admin's latest policy. */
static bool leader_can_judge(const struct front *f, const struct gate_peer *user)
{
    return user->region[0] == '\0' &&
           ((user->scopes & TOKEN_SCOPE_ADMIN) != 0 || !front_only_owners_destroy(f) ||
            front_destroy_policy_is_default(f));
}

static void front_destroy_vm(struct front *f, const struct front_request *in)
{
    const Fly__V1__DestroyRequest *q = in->message;
    uint64_t id = 0;

    if (!cordon_reason_ok(q->reason)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, CORDON_REASON_RULE);
        return;
    }
    /* Only a held VM can be released, so `force` needs the look-up. */
    if (!q->force && vmid_parse(q->vm, &id) && leader_can_judge(f, in->user) &&
        streams_find(f->config.streams, vmid_tag(id)) != NULL) {
        front_destroy_begin(f, in->call, id, false, in->now);
    } else {
        front_look_up(f, in->call, destroy_found, q->vm, NULL, in->now);
    }
}

static void front_want_begin(struct front *f, const struct front_request *in)
{
    const Fly__V1__WantRequest *q = in->message;
    struct owner_call want = {.kind = OWNER_WANT, .vm = in->vm, .want = (enum vm_want)q->want};

    front_change_begin(f, in->call, &want, in->now);
}

/* The key of a VM that lived away from its home is free there from now on (DESIGN 4.9). Nobody
 * waits for it: what is lost here, home's sweep finds. */
void front_destroy_release(struct front *f, const struct owner_answer *a, struct owner_now now)
{
    struct launch_call release;

    if (release_after_destroy(a, router_key_home(f->config.router), &release)) {
        release.call.cookie = cookie_encode((struct cookie){.kind = COOKIE_QUIET});
        (void)router_call(f->config.router, release.to, &release.call, NULL, NULL, now);
    }
}

static void reply_vm(struct front *f, struct rpc_call *call, const struct owner_answer *a)
{
    Fly__V1__DestroyReply destroyed = FLY__V1__DESTROY_REPLY__INIT;
    Fly__V1__StatusReply wanted = FLY__V1__STATUS_REPLY__INIT;
    struct vm_message vm;

    front_vm_fill(f, &vm, &a->vm);
    destroyed.vm = wanted.vm = &vm.pb;
    destroyed.already = a->replayed;
    if (rpc_call_method(call) == &rpc_edge_want) {
        rpc_call_reply(call, &wanted.base);
    } else if (a->replayed || replacement_may_be_underway(f, &vm.pb)) {
        replacement_reply(f, call, &destroyed.base);
    } else {
        rpc_call_reply(call, &destroyed.base);
    }
}

/* False: the request has no whole id. */
static bool find_id(const struct rpc_call *call, uint64_t *vm)
{
    char *const *text = message_field(rpc_call_request(call), "vm", PROTOBUF_C_TYPE_STRING);

    return text != NULL && vmid_parse(*text, vm);
}

void front_change_refuse(struct front *f, struct rpc_call *call, const struct owner_answer *a)
{
    bool destroys = rpc_call_method(call) == &rpc_edge_destroy;
    struct refusal r;
    uint64_t vm = 0;

    const uint32_t slice = front_slot_slice(&f->directs, a->cookie);
    const bool may_repeat = a->code == OWNER_UNKNOWN
                                ? destroys
                                : a->code == OWNER_REFUSED && a->status == FLY_UNAVAILABLE;

    if (may_repeat && f->config.defer(f->config.agent_user, call, slice)) {
        return;
    }
    const struct absence owner = absence_of(f, slice);
    if (a->code == OWNER_NOT_FOUND) {
        refusal_set(&r, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false, NULL,
                    "no such VM");
        if (find_id(call, &vm)) {
            replacement_refuse(f, call, &r, vm, NULL);
            return;
        }
    } else if (a->code == OWNER_UNKNOWN) {
        refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OUTCOME_UNKNOWN, true,
                    destroys ? "destroying the VM again is safe" : "repeat the request",
                    "the outcome is not known: %s did not confirm the change", owner.who);
    } else if (a->status == FLY_PERMISSION_DENIED) {
        refusal_set(&r, a->status, FLY__V1__REASON__REASON_SCOPE_MISSING, false,
                    "ask the VM's owner, or use a token with the scope admin", "%s",
                    a->text != NULL ? a->text : "the VM belongs to another user");
    } else if (a->status == FLY_FAILED_PRECONDITION && !destroys) { /* it will say so again */
        refusal_set(&r, a->status, FLY__V1__REASON__REASON_NONE, false, NULL, "%s",
                    a->text != NULL ? a->text : "the slice owner rejected the request");
    } else {
        refusal_set(&r, a->status != FLY_OK ? a->status : FLY_UNAVAILABLE,
                    FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true, NULL, "%s: %s", owner.who,
                    a->text != NULL ? a->text : "the slice owner rejected the request");
    }
    refusal_send(call, &r);
}

static void answered(struct front *f, struct rpc_call *call, const struct owner_answer *a,
                     struct owner_now now)
{
    (void)now;
    if (a->code == OWNER_VM) {
        reply_vm(f, call, a);
    } else {
        front_change_refuse(f, call, a);
    }
}

void front_destroy_answer(struct front *f, const struct owner_answer *answer, struct owner_now now)
{
    struct rpc_call *call = front_slot_give(&f->directs, answer->cookie);

    front_destroy_release(f, answer, now);
    if (call != NULL) {
        front_method_of(f, call)->answer(f, call, answer, now);
    }
}

void front_destroy_not_sent(struct front *f, uint64_t cookie)
{
    struct rpc_call *call = front_slot_give(&f->directs, cookie);

    if (call != NULL) {
        refuse_unreached(f, call, front_slot_slice(&f->directs, cookie));
    }
}

void front_destroy_lost(struct front *f, uint64_t cookie, struct owner_now now)
{
    const struct owner_answer unknown = {.code = OWNER_UNKNOWN, .cookie = cookie};

    front_destroy_answer(f, &unknown, now);
}

int64_t front_destroy_deadline(const struct front *f)
{
    return f->directs.due_ms != 0 ? f->directs.due_ms : INT64_MAX;
}

void front_destroy_tick(struct front *f, struct owner_now now)
{
    if (now.boot_ms < front_destroy_deadline(f)) {
        return;
    }
    f->directs.due_ms = 0;
    for (uint32_t i = 0; i < f->directs.fresh; i++) {
        const struct direct_slot *slot = &f->directs.slots[i];
        if (slot->call == NULL || slot->due_ms == 0) {
            continue;
        }
        if (slot->due_ms <= now.boot_ms) {
            front_destroy_lost(f, front_slot_cookie(&f->directs, i), now);
        } else if (slot->due_ms < front_destroy_deadline(f)) {
            f->directs.due_ms = slot->due_ms;
        }
    }
}

void front_destroy_abandon(struct front *f, struct owner_now now)
{
    for (uint32_t i = 0; i < f->directs.fresh && f->directs.count > 0; i++) {
        front_destroy_lost(f, front_slot_cookie(&f->directs, i), now);
    }
}

const struct front_method lifecycle_methods[] = {
    {&rpc_edge_destroy, .scope = TOKEN_SCOPE_DESTROY, .route = ROUTE_EDGE, .answer = answered,
     .handle = front_destroy_vm},
    {&rpc_edge_want, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_VM, .collaborators = true,
     .answer = answered, .handle = front_want_begin},
    {.method = NULL},
};
