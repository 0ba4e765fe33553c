/*
 * owner_vm - calls about VMs that are there: Destroy, and what users want and agents see of
 * programs.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"

void owner_call_destroy(struct owner *o, const struct owner_call *c)
{
    uint32_t slot = slice_vm_find(o->state, c->vm);
    const struct slice_record *r = slice_record_at(o->state, slot);
    const bool revokes = r->tenure.held && !c->releases; /* its holder may still use the machine */

    if (slot == SLICE_NONE) {
        (void)owner_answer_new(o, c->cookie, c->kind, OWNER_NOT_FOUND);
    } else if (r->state == VM_DESTROYED || (revokes && r->tenure.revoked_by[0] != '\0')) {
        (void)owner_answer_record(o, c->cookie, c->kind, slot, true);
    } else if (c->releases && !r->tenure.held) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION, OWNER_NOT_HELD);
    } else {
        struct command destroy = owner_command_of(c, revokes ? COMMAND_REVOKE : COMMAND_DESTROY);
        if (c->releases && c->time_is_up && r->ends_ms == r->tenure.limit_ms &&
            strcmp(c->subject, r->subject) == 0) {
            destroy.subject[0] = '\0'; /* like any expiry, it has no author */
        }
        (void)owner_propose(o, c, &destroy, NULL);
    }
}

void owner_call_run(struct owner *o, const struct owner_call *c)
{
    bool want = c->kind == OWNER_WANT;
    uint32_t slot = slice_vm_find(o->state, c->vm);
    const struct slice_record *r = slice_record_at(o->state, slot);
    const struct command command = owner_command_of(c, want ? COMMAND_WANT : COMMAND_OBSERVE);

    if (slot == SLICE_NONE) {
        (void)owner_answer_new(o, c->cookie, c->kind, OWNER_NOT_FOUND);
    } else if (!workload_given(&r->workload)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_FAILED_PRECONDITION,
                             "nothing runs in this VM: it was launched without a workload");
    } else if (want && (c->want < VM_WANT_RUN || c->want > VM_WANT_RESTART)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the action must be start, stop or restart");
    } else if (!slice_vm_moves(r, &command)) {
        (void)owner_answer_record(o, c->cookie, c->kind, slot, true);
    } else {
        (void)owner_propose(o, c, &command, NULL);
    }
}
