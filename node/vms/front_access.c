/*
 * front_access - ChangeAccess at the edge: one call to the VM's slice, whose leader checks the user
 * again.
 */
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/server/handler.h"
#include "node/server/version_gate.h"
#include "node/vms/vm.h"
#include "proto/model/guests.h"
#include "proto/model/vmid.h"

static bool takes_away(const void *message)
{
    const Fly__V1__ChangeAccessRequest *q = message;

    return q->change == FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_DISALLOWED ||
           q->change == FLY__V1__ACCESS_CHANGE__ACCESS_CHANGE_WITHDRAWN;
}

static void found(struct front *f, const struct front_request *in, const struct vm *vm)
{
    const Fly__V1__ChangeAccessRequest *q =
        (const Fly__V1__ChangeAccessRequest *)rpc_call_request(in->call);
    struct owner_call c = {
        .kind = OWNER_ACCESS, .vm = vm->id, .access = (enum access_change)q->change};

    (void)fly_copy_string(c.name, sizeof c.name, q->user);
    if (!front_may_use(in, vm)) {
        return;
    }
    if (!takes_away(q) && token_book_has_removed(f->config.gate.book, q->user)) {
        front_refuse(in->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                     "an admin can invite the user again", "the user %s was removed", q->user);
    } else {
        front_change_begin(f, in->call, &c, in->now);
    }
}

static void change_access(struct front *f, const struct front_request *in)
{
    const Fly__V1__ChangeAccessRequest *q = in->message;

    if (!access_request_ok((enum access_change)q->change, q->user)) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "%s",
                        access_request_ok((enum access_change)q->change, "any")
                            ? "a user's name has 1 to 63 of a-z, 0-9 and -"
                            : "the change must be ALLOWED, DISALLOWED, OFFERED or WITHDRAWN");
    } else if (front_requires(f, in->call, CHANGE_GUESTS)) {
        front_look_up(f, in->call, found, q->vm, NULL, in->now);
    }
}

static void answered(struct front *f, struct rpc_call *call, const struct owner_answer *a,
                     struct owner_now now)
{
    const Fly__V1__ChangeAccessRequest *q =
        (const Fly__V1__ChangeAccessRequest *)rpc_call_request(call);
    Fly__V1__ChangeAccessReply reply = FLY__V1__CHANGE_ACCESS_REPLY__INIT;
    char id[VMID_TEXT_SIZE];
    struct vm_message vm;

    (void)now;
    if (a->code != OWNER_VM) {
        front_change_refuse(f, call, a);
    } else if (a->vm.state == VM_DESTROYED) {
        /* Also for a removal, because the guest may have moved with a booking. */
        vmid_format(a->vm.id, id);
        front_refuse(call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_VM_ENDED, false,
                     "`flyrpc list` shows the present reservations", "VM %s has ended", id);
    } else {
        front_vm_fill(f, &vm, &a->vm);
        reply.vm = &vm.pb;
        reply.unchanged = a->replayed;
        reply.unknown_user = !takes_away(q) && strcmp(q->user, front_user(call)->subject) != 0 &&
                             !token_book_has_token(f->config.gate.book, q->user);
        rpc_call_reply(call, &reply.base);
    }
}

const struct front_method access_methods[] = {
    /* Who removes a user must be able to take that user's access away. */
    {&rpc_edge_change_access, .scope = TOKEN_SCOPE_LAUNCH, .admin_may = takes_away,
     .route = ROUTE_EDGE, .answer = answered, .handle = change_access},
    {.method = NULL},
};
