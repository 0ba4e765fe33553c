/* apply_run - what runs in VMs: what users want of it, and what its agent saw. */
#include "node/slice/core/state/apply_parts.h"

enum slice_code apply_run(struct step *t, const struct command *c)
{
    uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);

    if (!workload_given(&r->workload)) {
        return SLICE_NOT_FOUND;
    }
    t->result->record = slot;
    if (!slice_vm_moves(r, c)) {
        return SLICE_REPLAYED;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    if (c->type == COMMAND_WANT) {
        bool stop = c->want == VM_WANT_STOP;
        w->want = stop ? VM_WANT_STOP : VM_WANT_RUN;
        w->state = stop ? VM_STOPPING : VM_CREATING;
        w->turn++;
        w->seen = (struct vm_seen){.port = 0};
    } else {
        w->state = c->state;
        w->seen = c->seen;
    }
    w->seq = step_emit_vm(t, EVENT_VM_CHANGED, w);
    return SLICE_OK;
}
