/* vm_moves - whether a command about what runs in a VM would change it. */
#include "node/slice/core/state/state.h"

static bool want_moves(const struct slice_record *r, const struct command *c)
{
    bool over = r->state == VM_STOPPED || r->state == VM_FAILED;

    if (c->turn != 0 && c->turn != r->turn) {
        return false;
    }
    return c->want == VM_WANT_RESTART || c->want != r->want || (c->want == VM_WANT_RUN && over);
}

static bool observe_moves(const struct slice_record *r, const struct command *c)
{
    return c->turn == r->turn && c->seq == r->seq && vm_state_follows(r->want, c->state) &&
           (c->state != r->state || !vm_seen_equal(&c->seen, &r->seen));
}

bool slice_vm_moves(const struct slice_record *r, const struct command *c)
{
    if (r->state == VM_DESTROYED) {
        return false;
    }
    return c->type == COMMAND_WANT ? want_moves(r, c) : observe_moves(r, c);
}
