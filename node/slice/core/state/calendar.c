#include "node/slice/core/state/calendar.h"

#include <string.h>

#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "node/slice/core/state/state_parts.h"
#include "proto/model/vmid.h"

const struct booking *slice_booking_at(const struct slice_state *s, uint32_t machine,
                                       uint32_t index)
{
    return index < slice_machine_at(s, machine)->bookings
               ? &((const struct calendar *)chunks_at(&s->calendars, machine))->at[index]
               : NULL;
}

/* The first booking that is not missed, among maintenances and those with a lower creation number.
 */
static const struct booking *next_older(const struct slice_state *s, uint32_t machine,
                                        uint64_t number)
{
    const struct booking *b = slice_booking_at(s, machine, 0);

    for (uint32_t i = 1;
         b != NULL && (b->missed || (!b->maintenance && vmid_number(b->vm) >= number)); i++) {
        b = slice_booking_at(s, machine, i);
    }
    return b;
}

const struct booking *slice_next_booking(const struct slice_state *s, uint32_t machine)
{
    return next_older(s, machine, UINT64_MAX);
}

int64_t slice_boundary_ms(const struct slice_state *s, uint32_t machine)
{
    const struct slice_machine *m = slice_machine_at(s, machine);

    return booking_boundary_ms(m->booked_s, m->clean_s);
}

int64_t slice_lease_boundary_ms(const struct slice_state *s, const struct slice_record *r)
{
    const struct booking *b = r->tenure.limit_ms == 0 ? next_older(s, r->machine, r->number) : NULL;

    return booking_boundary_ms(b != NULL ? b->starts_s : 0,
                               slice_machine_at(s, r->machine)->clean_s);
}

int64_t slice_renewed_end(const struct slice_record *r, int64_t slice_ms, uint32_t lease_s)
{
    const int64_t wanted_ms = slice_ms + (int64_t)lease_s * 1000;
    const int64_t limit_ms = r->tenure.limit_ms;
    const int64_t end_ms = limit_ms != 0 && limit_ms < wanted_ms ? limit_ms : wanted_ms;

    return end_ms > r->ends_ms ? end_ms : r->ends_ms;
}

int64_t slice_lease_end(const struct slice_state *s, const struct slice_record *r,
                        struct slice_now now, uint32_t lease_s)
{
    const int64_t wanted_ms = slice_renewed_end(r, now.slice_ms, lease_s);
    const int64_t boundary_ms = slice_time_at(now, slice_lease_boundary_ms(s, r));

    if (wanted_ms <= boundary_ms) {
        return wanted_ms;
    }
    return boundary_ms > r->ends_ms ? boundary_ms : r->ends_ms;
}

bool slice_booking_forbids_end(const struct slice_state *s, const struct slice_record *r,
                               struct slice_now now, int64_t end_ms)
{
    return end_ms > slice_record_end(r) &&
           end_ms > slice_time_at(now, slice_boundary_ms(s, r->machine));
}

int64_t slice_extended_end(const struct slice_record *r, int64_t end_ms)
{
    const int64_t beyond_ms = end_ms - r->tenure.former_end_ms;

    return r->tenure.former_end_ms > slice_record_end(r) && beyond_ms > 0 &&
                   beyond_ms <= BOOKING_SLACK_MS
               ? r->tenure.former_end_ms
               : end_ms;
}

/* A missed booking needs no cleaning, but keeps its time in case the clock was wrong. */
static bool is_time_free(const struct slice_state *s, uint32_t machine, uint32_t starts_s,
                         uint32_t until_s, uint32_t clean_s, uint64_t omitted)
{
    const struct booking *b = NULL;

    for (uint32_t i = 0; (b = slice_booking_at(s, machine, i)) != NULL; i++) {
        const int64_t gap_s = b->missed ? 0 : clean_s;
        if (b->vm != omitted && starts_s < b->until_s + gap_s && b->starts_s < until_s + gap_s) {
            return false;
        }
    }
    return true;
}

void slice_last_ends(const struct slice_state *s, struct slice_now now, uint32_t first,
                     uint32_t count, int64_t *ends_ms)
{
    uint32_t left = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct slice_machine *m = slice_machine_at(s, first + i);
        left += m->vm_count - m->cleanings;
        ends_ms[i] = INT64_MIN;
    }
    for (uint32_t slot = 0; left > 0 && slot < slice_record_slots(s); slot++) {
        const uint32_t machine = slice_vm_machine(s, slot);
        const uint32_t i = machine - first;
        if (machine == SLICE_NONE || i >= count || ends_ms[i] == STAY_ENDLESS ||
            slice_machine_at(s, machine)->vm_count == 0) {
            continue;
        }
        const struct slice_record *r = slice_record_at(s, slot);
        if (r->state != VM_BOOKED) {
            const bool renews = r->tenure.held && r->tenure.revoked_by[0] == '\0';
            const int64_t end_ms =
                holder_end_ms(renews, r->ends_ms, r->tenure.limit_ms, now.slice_ms);
            ends_ms[i] = end_ms > ends_ms[i] ? end_ms : ends_ms[i];
            left = end_ms == STAY_ENDLESS && count == 1 ? 0 : left - 1;
        }
    }
}

static bool is_held_beyond(const struct slice_state *s, uint32_t machine, struct slice_now now,
                           int64_t boundary_ms)
{
    int64_t end_ms = 0;

    slice_last_ends(s, now, machine, 1, &end_ms);
    return end_ms > boundary_ms;
}

uint32_t booking_start_s(const struct vm_terms *terms, int64_t wall_ms)
{
    return terms->starts_s > wall_ms / 1000 ? terms->starts_s : (uint32_t)(wall_ms / 1000);
}

uint32_t slice_own_bookings(const struct slice_state *s, uint32_t machine, const char *subject,
                            uint64_t omitted)
{
    const uint32_t count = slice_machine_at(s, machine)->bookings;
    uint32_t own = 0;

    for (uint32_t i = 0; count >= BOOKINGS_OWN_MAX && i < count; i++) {
        const uint64_t vm = slice_booking_at(s, machine, i)->vm;
        own += vm != omitted && slice_vm_is_of(s, slice_vm_find(s, vm), subject);
    }
    return own;
}

bool slice_may_book(const struct slice_state *s, uint32_t machine, const char *subject,
                    const struct vm_terms *terms, struct slice_now now)
{
    const uint32_t clean_s = slice_machine_at(s, machine)->clean_s;
    const uint32_t starts_s = booking_start_s(terms, now.wall_ms);
    const int64_t boundary_ms = slice_time_at(now, booking_boundary_ms(starts_s, clean_s));

    return terms->whole && terms->lease_s == 0 && starts_s < terms->until_s &&
           is_time_free(s, machine, starts_s, terms->until_s, clean_s, terms->predecessor) &&
           !booking_calendar_is_full(
               terms->calendar, slice_machine_at(s, machine)->bookings - (terms->predecessor != 0),
               slice_own_bookings(s, machine, subject, terms->predecessor)) &&
           (is_maintenance(terms) ||
            !is_held_beyond(s, machine, now, boundary_ms + BOOKING_SLACK_MS));
}

bool slice_booking_may_start(const struct slice_state *s, uint32_t machine, const struct booking *b,
                             int64_t wall_ms)
{
    const struct slice_machine *m = slice_machine_at(s, machine);

    return !b->missed && booking_ms(b->starts_s) <= wall_ms && !booking_is_over(b, wall_ms) &&
           ((m->vm_count == 0 && (b->maintenance || !machine_is_shut(m))) ||
            (b->maintenance && slice_cleaning_is_stuck(s, machine)));
}

static void note_next(struct slice_state *s, uint32_t machine)
{
    const struct booking *next = slice_next_booking(s, machine);

    state_machine_write(s, machine)->booked_s = next != NULL ? next->starts_s : 0;
}

bool calendar_add(struct slice_state *s, const struct slice_record *r)
{
    const struct booking b = {r->vm & (UINT64_MAX >> 2), r->tenure.missed, r->tenure.maintenance,
                              r->tenure.starts_s, r->tenure.until_s};

    if (slice_machine_at(s, r->machine)->bookings == BOOKINGS_MAX ||
        !is_time_free(s, r->machine, b.starts_s, b.until_s, 0, 0)) {
        return false;
    }
    struct calendar *c = chunks_write(&s->calendars, r->machine);
    uint32_t at = state_machine_write(s, r->machine)->bookings++;

    for (; at > 0 && c->at[at - 1].starts_s > b.starts_s; at--) {
        c->at[at] = c->at[at - 1];
    }
    c->at[at] = b;
    s->core.totals.bookings++;
    note_next(s, r->machine);
    return true;
}

const struct booking *calendar_find(const struct slice_state *s, const struct slice_record *r)
{
    const struct booking *b = slice_booking_at(s, r->machine, 0);

    for (uint32_t i = 1; b != NULL && b->vm != r->vm; i++) {
        b = slice_booking_at(s, r->machine, i);
    }
    FLY_CHECK(b != NULL);
    return b;
}

void calendar_drop(struct slice_state *s, const struct slice_record *r)
{
    struct calendar *c = chunks_write(&s->calendars, r->machine);
    const size_t at = (size_t)(calendar_find(s, r) - c->at);
    const size_t count = --state_machine_write(s, r->machine)->bookings;

    memmove(c->at + at, c->at + at + 1, (count - at) * sizeof c->at[0]);
    s->core.totals.bookings--;
    note_next(s, r->machine);
}
