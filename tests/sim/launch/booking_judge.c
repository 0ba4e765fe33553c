/* booking_judge - who has a machine and who has booked it, and whether the two ever collide. */
#include <string.h>

#include "proto/base/check.h"
#include "proto/model/vmid.h"
#include "tests/sim/launch/booking.h"

enum { IDLE_STEPS_MAX = 40, LATE_MS = 120000, RENEWAL_GAIN_MS = 100 };

static uint32_t cases_seen;

void agenda_note(enum agenda_case what)
{
    cases_seen |= 1U << what;
}

bool booking_covered(void)
{
    return cases_seen == (1U << AGENDA_CASES) - 1;
}

struct agenda_entry *agenda_find(struct agenda *a, uint64_t vm)
{
    for (uint32_t i = 0; i < a->count; i++) {
        if (a->entries[i].vm == vm) {
            return &a->entries[i];
        }
    }
    return NULL;
}

static struct agenda_entry *add(struct agenda *a, uint64_t vm)
{
    FLY_CHECK(a->count < AGENDA_ENTRIES_MAX);
    a->entries[a->count] = (struct agenda_entry){.vm = vm};
    return &a->entries[a->count++];
}

/* Of the bookings that are not missed, and were made before the VM with this number. */
static int64_t first_start_ms(const struct agenda *a, uint64_t number)
{
    int64_t first_ms = INT64_MAX;

    for (const struct agenda_entry *b = a->entries; b < a->entries + a->count; b++) {
        if (!b->holds && !b->missed && vmid_number(b->vm) < number && b->starts_ms < first_ms) {
            first_ms = b->starts_ms;
        }
    }
    return first_ms;
}

static int64_t slice_time_of(const struct lone *l, const struct event *e, int64_t wall_ms)
{
    return wall_ms - e->time_ms + slice_totals(l->follower)->slice_ms;
}

static void judge_limits(struct lone *l, const struct agenda *a, const struct event *e)
{
    const uint32_t extra = strcmp(e->owner, "root") == 0 ? 2 : 0;
    const uint32_t most = strcmp(e->owner, "old") == 0 ? 32 : 128 + extra;
    uint32_t all = 1;
    uint32_t own = 1;

    for (const struct agenda_entry *b = a->entries; b < a->entries + a->count; b++) {
        all += !b->holds;
        own += !b->holds && strcmp(b->owner, e->owner) == 0;
    }
    if (all > most || own > 64 + extra) {
        sim_fail(l->w, "%s has %u of the %u bookings of %s", e->owner, own, all, e->machine);
    }
    if (own == 64) {
        agenda_note(AGENDA_OWN_LIMIT);
    }
    if (all == most && most >= 128) {
        agenda_note(extra != 0 ? AGENDA_ADMIN_LIMIT : AGENDA_SHARED_LIMIT);
    }
}

static void judge_booking(struct lone *l, struct agenda *a, const struct event *e)
{
    const int64_t starts_ms = e->starts_s * INT64_C(1000);

    for (const struct agenda_entry *b = a->entries; b < a->entries + a->count; b++) {
        if (!b->holds && b->starts_ms < e->ends_ms && starts_ms < b->until_ms) {
            sim_fail(l->w, "two bookings of %s overlap", e->machine);
        }
        /* Only the first leader's slice time moves with every end that the judge knows. */
        if (b->holds && !e->maintenance && l->term == 1 &&
            b->end_slice_ms > slice_time_of(l, e, starts_ms) + 1000) {
            sim_fail(l->w, "%s is booked for a time at which a holder has it", e->machine);
        }
    }
    for (struct agenda_entry *h = a->entries; e->maintenance && h < a->entries + a->count; h++) {
        h->is_senior = false;
        if (h->holds && h->end_slice_ms == 0) {
            agenda_note(AGENDA_HOLDER_PASSED);
        }
    }
    judge_limits(l, a, e);
    struct agenda_entry *booking = add(a, e->vm);
    memcpy(booking->owner, e->owner, sizeof booking->owner);
    booking->starts_ms = starts_ms;
    booking->until_ms = e->ends_ms;
}

static void judge_punctuality(struct lone *l, const struct agenda_entry *b, const struct event *e)
{
    if (e->time_ms < b->starts_ms || e->time_ms >= b->until_ms || e->ends_ms != b->until_ms) {
        sim_fail(l->w, "the booking of %s runs outside its time", e->machine);
    }
    agenda_note(e->time_ms > b->starts_ms + LATE_MS ? AGENDA_LATE : AGENDA_ON_TIME);
}

static void judge_start(struct lone *l, struct agenda *a, const struct event *e)
{
    const int64_t next_ms = first_start_ms(a, UINT64_MAX);
    struct agenda_entry *own = agenda_find(a, e->vm);
    uint32_t cores = e->cores;
    bool has_bookings = false;

    for (const struct agenda_entry *h = a->entries; h < a->entries + a->count; h++) {
        cores += h->holds ? h->cores : 0;
        has_bookings = has_bookings || !h->holds;
    }
    if (cores > AGENDA_CORES) {
        sim_fail(l->w, "%s has two holders", e->machine);
    }
    if (own != NULL) {
        judge_punctuality(l, own, e);
    } else if (next_ms != INT64_MAX) {
        const int64_t end_ms = e->ends_ms != 0   ? e->ends_ms
                               : e->lease_s != 0 ? e->time_ms + 3600 * 1000
                                                 : INT64_MAX;
        if (end_ms > next_ms) {
            sim_fail(l->w, "a new VM on %s would run into a booking", e->machine);
        }
        agenda_note(AGENDA_GAP_USED);
    }
    own = own != NULL ? own : add(a, e->vm);
    own->holds = true;
    own->is_senior = !has_bookings;
    own->has_lease = e->lease_s != 0;
    own->cores = e->cores;
    own->end_slice_ms = e->ends_ms != 0 ? slice_time_of(l, e, e->ends_ms) : 0;
}

static void judge_shortening(struct lone *l, const struct agenda_entry *own, const struct event *e)
{
    const bool is_held = own->has_lease && e->machine_leases > 0 && e->tenure.whole;

    if (l->term == 1 && own->end_slice_ms != 0 &&
        slice_time_of(l, e, e->ends_ms) > own->end_slice_ms) {
        sim_fail(l->w, "a shortening on %s has postponed the end", e->machine);
    }
    if (e->idle && (is_held || own->starts_ms != 0 || e->ends_ms - e->time_ms < 900 * 1000)) {
        sim_fail(l->w, "idleness on %s has taken what it must spare", e->machine);
    }
    agenda_note(e->idle ? AGENDA_IDLE : AGENDA_SHORTENED);
}

static void judge_extension(struct lone *l, struct agenda *a, const struct event *e)
{
    struct agenda_entry *own = agenda_find(a, e->vm);
    const int64_t end_ms = e->ends_ms != 0 ? slice_time_of(l, e, e->ends_ms) : 0;

    if (e->shortened && e->note[0] != '\0') {
        judge_shortening(l, own, e);
    } else if (end_ms > own->end_slice_ms && e->ends_ms > e->time_ms &&
               e->ends_ms > first_start_ms(a, UINT64_MAX)) {
        sim_fail(l->w, "an extension on %s runs into a booking", e->machine);
    }
    own->end_slice_ms = end_ms;
}

static void judge_end(struct lone *l, struct agenda *a, const struct event *e)
{
    struct agenda_entry *own = agenda_find(a, e->vm);
    const bool is_asked = e->by[0] != '\0';

    if (own->holds != (e->type == EVENT_VM_DESTROYED)) {
        sim_fail(l->w, "the last event of a VM on %s has the wrong type", e->machine);
    }
    if (own->holds && !is_asked && l->w->now_ms < own->leased_until_ms) {
        sim_fail(l->w, "an acknowledged lease on %s is cut", e->machine);
    }
    if (!own->holds && !is_asked && e->time_ms < own->until_ms) {
        sim_fail(l->w, "a booking of %s is lost before its end", e->machine);
    }
    if (e->end_cause == END_MISSED) {
        own->missed = true;
        agenda_note(AGENDA_MISSED);
        return;
    }
    if (!own->holds && !is_asked && !own->missed) {
        sim_fail(l->w, "a booking of %s has vanished without being missed", e->machine);
    }
    if (!own->holds) {
        agenda_note(is_asked ? AGENDA_CANCELLED : AGENDA_FORGOTTEN);
    }
    *own = a->entries[--a->count];
}

void agenda_follow(struct lone *l, struct agenda *a, const struct event *e)
{
    struct agenda_entry *own = agenda_find(a, e->vm);

    if (e->type == EVENT_VM_BOOKED && own != NULL) {
        own->missed = false;
        agenda_note(AGENDA_REVIVED);
    } else if (e->type == EVENT_VM_BOOKED) {
        judge_booking(l, a, e);
    } else if (e->type == EVENT_VM_STARTED) {
        judge_start(l, a, e);
    } else if (e->type == EVENT_VM_CHANGED) {
        judge_extension(l, a, e);
    } else if (e->type == EVENT_VM_DESTROYED || e->type == EVENT_VM_UNBOOKED) {
        judge_end(l, a, e);
    }
    const int64_t next_ms = first_start_ms(a, UINT64_MAX);
    if (e->machine_booked_s * INT64_C(1000) != (next_ms != INT64_MAX ? next_ms : 0)) {
        sim_fail(l->w, "an event of %s names another next booking", e->machine);
    }
}

void agenda_judge_renewal(struct lone *l, struct agenda *a, const struct owner_answer *answer,
                          uint32_t lease_s)
{
    const struct agenda_entry *own = agenda_find(a, answer->vm_id);
    const bool is_short = answer->left_ms + RENEWAL_GAIN_MS < lease_s * UINT64_C(1000);

    if (own == NULL || own->end_slice_ms != 0 || answer->vm.revoked_by[0] != '\0') {
        return;
    }
    if (is_short && own->is_senior) {
        sim_fail(l->w, "a held command is stopped for a booking that was made after its start");
    }
    if (l->crashes == 0 && answer->vm.ends_ms > first_start_ms(a, vmid_number(own->vm))) {
        sim_fail(l->w, "a lease runs into a booking that was made before it");
    }
    if (is_short) {
        agenda_note(AGENDA_LEASE_CUT_SHORT);
    } else if (answer->vm.ends_ms > first_start_ms(a, UINT64_MAX)) {
        agenda_note(AGENDA_LEASE_OVERRUNS);
    }
}

void agenda_judge_idle(struct lone *l, struct agenda *a)
{
    const int64_t wall_ms = lone_now(l).wall_ms;
    bool is_due = false;
    bool is_held = false;

    for (const struct agenda_entry *b = a->entries; b < a->entries + a->count; b++) {
        is_held = is_held || b->holds;
        is_due = is_due || (b->starts_ms <= wall_ms && wall_ms < b->until_ms);
    }
    a->idle_steps = is_due && !is_held ? a->idle_steps + 1 : 0;
    if (a->idle_steps > IDLE_STEPS_MAX) {
        sim_fail(l->w, "liveness: a booking is due, and its empty machine stays idle");
    }
}
