/*
 * owner_booking - the leader accepts bookings, and starts them (calendar.h).
 *
 * It looks at the calendars once a second instead of setting timers, since the wall clock may jump.
 */
#include "node/slice/core/leader/owner_parts.h"
#include "proto/base/check.h"

enum { LOOK_EVERY_MS = 1000, STARTS_MAX = 512, BUSY_MS = 5 };

/* `end_ms` is the machine's slice_last_ends. */
struct placing_verdict owner_judge_booking(const struct owner *o, uint32_t slot,
                                           const struct placing_spec *spec, struct slice_now now,
                                           int64_t end_ms)
{
    const bool has_end = end_ms != INT64_MIN && end_ms != STAY_ENDLESS;
    const struct placing_holder last = {.end_ms =
                                            has_end ? end_ms - now.slice_ms + now.wall_ms : end_ms,
                                        .open = end_ms == holder_end_ms(true, 0, 0, now.slice_ms),
                                        .whole = true};
    struct placing_booking bookings[BOOKINGS_MAX];
    struct placing_schedule schedule = {&last, end_ms != INT64_MIN, bookings, 0};
    struct devices devices;
    struct placing_machine m = owner_describe(o, slot, spec, &devices);

    for (uint32_t i = 0; i < slice_machine_at(o->state, slot)->bookings; i++) {
        const struct booking *b = slice_booking_at(o->state, slot, i);
        if (b->vm != spec->predecessor) {
            bookings[schedule.booking_count++] =
                (struct placing_booking){b->starts_s, b->until_s, b->missed};
        }
    }
    m.schedule = &schedule;
    return placing_judge(&m, spec);
}

uint32_t owner_choose_booking(const struct owner *o, const struct owner_call *c)
{
    const uint32_t slot = slice_machine_find(o->state, c->machine);
    const struct slice_now now = owner_slice_now(o, o->called);
    const struct placing_spec spec = owner_spec(o, c);
    int64_t end_ms = 0;

    if (!owner_has_in_region(o, slot, c->region) || !c->terms.whole || c->terms.lease_s != 0) {
        return SLICE_NONE;
    }
    /* A restore brings bookings back while a fence, and perhaps a cordon, closes their machine. */
    if (c->by[0] != '\0' && o->is_fenced != NULL && o->is_fenced(o->fence_user, o->state, slot)) {
        return slice_may_book(o->state, slot, c->subject, &c->terms, now) ? slot : SLICE_NONE;
    }
    slice_last_ends(o->state, now, slot, 1, &end_ms);
    return owner_judge_booking(o, slot, &spec, now, end_ms).lacks == 0 ? slot : SLICE_NONE;
}

void owner_refuse_booked(struct owner *o, uint64_t cookie, uint32_t slot)
{
    const struct slice_record *r = slice_record_at(o->state, slot);
    const struct booking *next = slice_next_booking(o->state, r->machine);

    if (r->state != VM_BOOKED &&
        next == NULL) { /* a later command of the same entry has ended it */
        owner_answer_refused(o, cookie, OWNER_EXTEND, FLY_UNAVAILABLE,
                             "the machine's bookings changed during the extension");
        return;
    }
    const uint64_t vm = r->state == VM_BOOKED ? r->vm : next->vm;
    const int64_t left_ms = slice_boundary_ms(o->state, r->machine) - slice_now(o->state).wall_ms;
    struct owner_answer *a = owner_answer_new(o, cookie, OWNER_EXTEND, OWNER_REFUSED);

    a->status = FLY_ALREADY_EXISTS;
    a->text = "the machine is booked";
    a->vm_id = r->vm;
    a->left_ms = left_ms > 0 ? (uint64_t)left_ms : 0;
    FLY_CHECK(owner_vm_at(o, slice_vm_find(o->state, vm), &a->vm));
}

void owner_consult_fences(struct owner *o, owner_fence_test *is_fenced, const void *user)
{
    o->is_fenced = is_fenced;
    o->fence_user = user;
}

static bool may_have_lost_holder(const struct owner *o, uint32_t slot)
{
    return owner_awaits_fences(o) ||
           (o->is_fenced != NULL && o->is_fenced(o->fence_user, o->state, slot));
}

/* While the wall clock is in doubt, a booking changes only if the steady clock agrees. */
static bool is_time_in_doubt(const struct owner *o, uint32_t slot, const struct booking *b,
                             int64_t wall_ms)
{
    return o->stamp_ms != 0 && (booking_is_over(b, o->stamp_ms) != booking_is_over(b, wall_ms) ||
                                slice_booking_may_start(o->state, slot, b, o->stamp_ms) !=
                                    slice_booking_may_start(o->state, slot, b, wall_ms));
}

static bool is_promised(const struct owner *o, uint32_t slot)
{
    return o->book.memory_held[slot] != 0 || o->book.millicores_held[slot] != 0;
}

static void look_at(struct owner *o, uint32_t slot, int64_t wall_ms, uint32_t flights_max)
{
    const struct slice_machine *m = slice_machine_at(o->state, slot);
    const struct reserve all = {slot, m->cores * MILLICORES, m->memory_bytes, .whole = true};

    for (uint32_t i = 0; i < m->bookings && o->book.flight_count < flights_max; i++) {
        const struct booking *b = slice_booking_at(o->state, slot, i);
        const bool starts = slice_booking_may_start(o->state, slot, b, wall_ms) &&
                            !is_promised(o, slot) && !may_have_lost_holder(o, slot);
        if ((starts || b->missed != booking_is_over(b, wall_ms)) &&
            !is_time_in_doubt(o, slot, b, wall_ms)) {
            const struct command start = {.type = COMMAND_START, .vm = b->vm};
            (void)book_add(&o->book, &start, FLIGHT_WAITING, starts ? &all : NULL);
        }
    }
}

void owner_booking_tick(struct owner *o, struct owner_now now)
{
    const uint32_t half = o->book.flights_max / 2; /* the rest is for people */
    const uint32_t most = o->book.flight_count + STARTS_MAX;
    const uint32_t flights_max = most < half ? most : half;

    if (now.boot_ms < owner_booking_deadline(o)) {
        return;
    }
    for (; o->next_calendar < slice_machine_slots(o->state); o->next_calendar++) {
        if (slice_machine_at(o->state, o->next_calendar)->bookings == 0) {
            continue;
        }
        look_at(o, o->next_calendar, now.wall_ms, flights_max);
        if (o->book.flight_count >= flights_max) {
            o->calendars_due_ms = now.boot_ms + BUSY_MS;
            return;
        }
    }
    o->next_calendar = 0;
    o->calendars_due_ms = now.boot_ms + LOOK_EVERY_MS - now.wall_ms % LOOK_EVERY_MS;
}

int64_t owner_booking_deadline(const struct owner *o)
{
    return slice_totals(o->state)->bookings > 0 ? o->calendars_due_ms : INT64_MAX;
}
