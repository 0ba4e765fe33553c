/*
 * shorten - Reservations and Shorten. They are all that the scope tend may do with other users'
 * reservations. The slice's leader checks the user and the grace again.
 */
#include "fly/v1/tending.rpc.h"
#include "node/server/version_gate.h"
#include "node/tending/feature_state.h"
#include "node/vms/vm.h"
#include "proto/model/idle.h"
#include "proto/model/workload.h"

static void list_reservations(struct front *f, const struct front_request *in)
{
    Fly__V1__ListRequest request = *(const Fly__V1__ListRequest *)in->message;

    request.reserved = true;
    request.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    request.with_booked = false;
    front_list_vms(f, in, &request);
}

static void ask_owner(struct front *f, const struct front_request *in, const struct vm *vm)
{
    const Fly__V1__ShortenRequest *q = in->message;
    const int64_t left_s = (q->ends_by_ms - front_wall_ms(f, in->now)) / 1000;
    struct owner_call c = {.kind = OWNER_EXTEND,
                           .vm = vm->id,
                           .shortens = SHORTENS_IDLE,
                           .ttl_s = q->idle_grace_s,
                           .note = "it seems idle; extend it to keep it"};

    if (q->ends_by_ms != 0) {
        c.shortens = SHORTENS_FOR_ADMIN;
        c.ttl_s = left_s > 1 ? (uint32_t)left_s : 1;
        c.terms.until_s = (uint32_t)(q->ends_by_ms / 1000);
        c.terms.reserved = true; /* other terms cannot have an end on the wire */
        c.note = q->reason;
    }
    if (front_may_be_in(in->call, in->user, vm->region)) {
        front_change_begin(f, in->call, &c, in->now);
    }
}

/* What is wrong with the request; NULL: nothing. */
static const char *judge(const Fly__V1__ShortenRequest *q, int64_t now_ms)
{
    if ((q->idle_grace_s != 0) == (q->ends_by_ms != 0)) {
        return "set either idle_grace_s or ends_by_ms";
    }
    if (!note_ok(q->reason) || (q->reason[0] != '\0' && q->ends_by_ms == 0)) {
        return "a reason is one line of at most 200 bytes, and needs ends_by_ms";
    }
    if (q->ends_by_ms != 0) {
        return q->ends_by_ms < 1000 || q->ends_by_ms - now_ms > WORKLOAD_TTL_MAX_S * INT64_C(1000)
                   ? "the end must be at most 366 days from now"
                   : NULL;
    }
    return q->idle_grace_s < IDLE_GRACE_MIN_S || q->idle_grace_s > WORKLOAD_TTL_MAX_S
               ? "the grace must be from 15 minutes to 366 days"
               : NULL;
}

static void shorten(struct front *f, const struct front_request *in)
{
    const Fly__V1__ShortenRequest *q = in->message;
    const char *fault = judge(q, front_wall_ms(f, in->now));
    const bool is_idle = q->ends_by_ms == 0;

    if (fault != NULL) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "%s", fault);
    } else if ((is_idle || front_scope(f, in->call, in->user, TOKEN_SCOPE_ADMIN, in->now)) &&
               front_requires(f, in->call,
                              is_idle ? CHANGE_IDLE_RESERVATIONS : CHANGE_MAINTENANCES)) {
        front_look_up(f, in->call, ask_owner, q->vm, NULL, in->now);
    }
}

static void answered(struct front *f, struct rpc_call *call, const struct owner_answer *a,
                     struct owner_now now)
{
    Fly__V1__ExtendReply reply = FLY__V1__EXTEND_REPLY__INIT;
    struct vm_message vm;

    (void)now;
    if (a->code != OWNER_VM) {
        front_change_refuse(f, call, a);
        return;
    }
    front_vm_fill(f, &vm, &a->vm);
    reply.vm = &vm.pb;
    reply.unchanged = a->replayed;
    rpc_call_reply(call, &reply.base);
}

const struct front_method shorten_methods[] = {
    {&rpc_tending_reservations, .scope = TENDING_SCOPES, .route = ROUTE_EDGE,
     .handle = list_reservations},
    {&rpc_tending_shorten, .scope = TENDING_SCOPES, .route = ROUTE_EDGE, .answer = answered,
     .handle = shorten},
    {.method = NULL},
};
