/* owner_keep - a release after which the VM stays, for as long as its user's quota allows. */
#include "node/slice/core/leader/owner_parts.h"

bool owner_keeps(struct owner *o, const struct owner_call *c, struct owner_now now)
{
    const uint32_t slot = slice_vm_find(o->state, c->vm);

    if (!c->releases || c->ttl_s == 0 || slot == SLICE_NONE) {
        return false;
    }
    const struct slice_record *r = slice_record_at(o->state, slot);
    const int64_t most_s = owner_allowed_ms(c, r, now) / 1000;
    if (r->state == VM_DESTROYED || !r->tenure.held) { /* a repeated call */
        (void)owner_answer_record(o, c->cookie, c->kind, slot, true);
        return true;
    }
    if (r->tenure.revoked_by[0] != '\0' || most_s == 0) {
        return false;
    }
    struct command keep = owner_command_of(c, COMMAND_KEEP);
    keep.ttl_s = c->ttl_s < most_s ? c->ttl_s : (uint32_t)most_s;
    o->has_extended |= owner_propose(o, c, &keep, NULL) != NULL;
    return true;
}
