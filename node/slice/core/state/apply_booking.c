/* apply_booking - a booking is made, starts, is missed, or ends without a start (calendar.h). */
#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/calendar.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/base/timeline.h"

static int64_t end_of(const struct step *t, const struct slice_record *r)
{
    return slice_time_at(slice_now(t->s), booking_ms(r->tenure.until_s));
}

void apply_book(struct step *t, const struct vm_terms *terms, struct slice_record *r)
{
    r->state = VM_BOOKED;
    r->tenure = (struct vm_tenure){.whole = true,
                                   .reserved = true,
                                   .maintenance = is_maintenance(terms),
                                   .starts_s = booking_start_s(terms, t->head->wall_ms),
                                   .until_s = terms->until_s};
    /* A new leader whose clock is ahead by less than a day moves slice time too. */
    r->ends_ms = end_of(t, r) + TIMELINE_DOWNTIME_MS;
    FLY_CHECK(calendar_add(t->s, r));
    r->seq = step_emit_vm(t, EVENT_VM_BOOKED, r);
}

/* A missed booking expires only when both clocks say so, because either may be wrong. */
bool apply_unbook(struct step *t, const struct command *c, uint32_t slot)
{
    const struct booking *b = calendar_find(t->s, slice_record_at(t->s, slot));

    if (c->type == COMMAND_EXPIRE && !(b->missed && booking_is_over(b, t->head->wall_ms))) {
        return false;
    }
    struct slice_record *r = state_record_write(t->s, slot);

    t->result->machine = r->machine;
    calendar_drop(t->s, r);
    apply_end_cause(t, c, r);
    r->state = VM_DESTROYED;
    r->seq = step_emit_end(t, EVENT_VM_UNBOOKED, r);
    r->ends_ms = 0;
    r->destroyed_ms = t->stamp_ms;
    return true;
}

static void mark_missed(struct step *t, struct slice_record *r, bool missed)
{
    calendar_drop(t->s, r);
    r->tenure.missed = missed;
    FLY_CHECK(calendar_add(t->s, r));
    r->seq = step_emit_vm(t, missed ? EVENT_VM_UNBOOKED : EVENT_VM_BOOKED, r);
    t->out->events[t->result->event].end_cause = missed ? END_MISSED : 0;
}

/* A cordon does not prevent it, as with any room that was promised before. */
static void start(struct step *t, struct slice_record *r)
{
    struct slice_machine *m = state_machine_write(t->s, r->machine);

    calendar_drop(t->s, r);
    apply_care_postpone(t, r->machine);
    m->vm_count++;
    machine_fill(m);
    r->cores = m->cores;
    r->memory_bytes = m->memory_bytes;
    r->state = VM_STARTED;
    r->ends_ms = end_of(t, r);
    r->tenure.extended_s = r->tenure.until_s - r->tenure.starts_s; /* COMMAND_CLOCK spares it */
    r->tenure.until_s = 0;
    r->created_ms = t->stamp_ms; /* usage and the quota's time count from here */
    t->by = r->subject;
    t->s->core.totals.vms_started++;
    r->seq = step_emit_vm(t, EVENT_VM_STARTED, r);
    m->used_seq = r->seq;
}

enum slice_code apply_start(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_vm_find(t->s, c->vm);
    const struct slice_record *r = slice_record_at(t->s, slot);

    t->result->record = slot;
    if (r->state != VM_BOOKED) {
        return slot == SLICE_NONE ? SLICE_NOT_FOUND : SLICE_REPLAYED;
    }
    const struct booking *b = calendar_find(t->s, r);
    const bool is_over = booking_is_over(b, t->head->wall_ms);

    if (b->missed == is_over && !slice_booking_may_start(t->s, r->machine, b, t->head->wall_ms)) {
        return SLICE_REPLAYED;
    }
    t->result->machine = r->machine;
    if (b->missed != is_over) {
        mark_missed(t, state_record_write(t->s, slot), is_over);
    } else {
        start(t, state_record_write(t->s, slot));
    }
    return SLICE_OK;
}
