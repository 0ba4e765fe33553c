/* apply_keep - a held VM whose holder has stopped stays as a reservation with a fixed end. */
#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/record.h"

enum slice_code apply_keep(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);
    const int64_t now_ms = t->s->core.totals.slice_ms;

    if (slot == SLICE_NONE || workload_given(&r->workload)) {
        return SLICE_NOT_FOUND;
    }
    t->result->record = slot;
    if (r->state == VM_DESTROYED || !r->tenure.held || r->tenure.revoked_by[0] != '\0') {
        return SLICE_REPLAYED;
    }
    const int64_t wanted_ms = now_ms + (int64_t)c->ttl_s * 1000;
    int64_t end_ms = slice_record_must_end_before(r, wanted_ms) ? slice_record_end(r) : wanted_ms;
    if (slice_booking_forbids_end(t->s, r, slice_now(t->s), end_ms)) {
        end_ms = slice_time_at(slice_now(t->s), slice_boundary_ms(t->s, r->machine));
        end_ms = end_ms > now_ms ? end_ms : now_ms;
    }
    struct slice_record *w = state_record_write(t->s, slot);
    machine_drop_lease(state_machine_write(t->s, w->machine));
    w->tenure.held = false;
    w->tenure.limit_ms = 0;
    w->ends_ms = end_ms;
    w->tenure.extended_s = c->ttl_s; /* COMMAND_CLOCK treats the new end like an extension's */
    w->tenure.announced_ms = now_ms;
    w->seq = step_emit_vm(t, EVENT_VM_CHANGED, w);
    return SLICE_OK;
}
