#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/model/guests.h"
#include "proto/model/vmid.h"
#include "tests/sim/launch/handover.h"

enum { DRIFT_MS = 1 };

const char *const tenancy_users[TENANCY_USERS] = {"ana", "ben", "cy"};

static uint64_t hits[TENANCY_CASES];

void tenancy_note(enum tenancy_case what)
{
    hits[what]++;
}

static void note_if(bool happened, enum tenancy_case what)
{
    hits[what] += happened;
}

bool handover_covered(void)
{
    bool all = true;

    for (unsigned i = 0; i < TENANCY_CASES; i++) {
        printf("%10llu  case %u\n", (unsigned long long)hits[i], i);
        all = all && hits[i] > 0;
    }
    return all;
}

static struct tenant *find(struct tenancy *t, uint64_t vm)
{
    for (uint32_t i = 0; i < t->booking_count; i++) {
        if (t->bookings[i].vm == vm) {
            return &t->bookings[i];
        }
    }
    return t->holder.vm == vm ? &t->holder : NULL;
}

static struct tenant drop_booking(struct tenancy *t, struct tenant *booking)
{
    const struct tenant gone = *booking;

    *booking = t->bookings[--t->booking_count];
    return gone;
}

static struct tenant tenant_of(const struct lone *l, const struct event *e)
{
    const int64_t slice_ms = slice_totals(l->follower)->slice_ms;
    struct tenant t = {.vm = e->vm,
                       .end_ms = e->ends_ms != 0 ? e->ends_ms - e->time_ms + slice_ms : 0,
                       .from_ms = booking_ms(e->starts_s),
                       .until_ms = e->ends_ms};

    memcpy(t.owner, e->owner, sizeof t.owner);
    memcpy(t.name, e->name, sizeof t.name);
    return t;
}

static void take(struct lone *l, struct tenancy *t, const struct event *e)
{
    const struct tenant *old = &t->leaving;
    const struct slice_record *r = slice_record_at(l->follower, slice_vm_find(l->follower, e->vm));

    if (strcmp(old->offered_to, e->owner) != 0 || strcmp(old->owner, e->access_user) != 0) {
        sim_fail(l->w, "%s has taken %s without an offer", e->owner, e->machine);
    }
    if (old->end_ms != 0 && (t->holder.end_ms == 0 || t->holder.end_ms > old->end_ms + DRIFT_MS)) {
        sim_fail(l->w, "a hand-over of %s has moved its end from %lld to %lld", e->machine,
                 (long long)old->end_ms, (long long)t->holder.end_ms);
    }
    t->holder.continues = old->continues != 0 ? old->continues : old->vm;
    t->holder.is_fixed = old->is_fixed || r->tenure.fixed_end; /* no event tells of it */
    tenancy_note(TENANCY_TAKEN);
    note_if(old->continues != 0, TENANCY_TAKEN_AGAIN);
    note_if(old->offer_term != slice_totals(l->follower)->term, TENANCY_TAKEN_FROM_EARLIER_LEADER);
    note_if(old->is_fixed, TENANCY_TAKEN_PAST_WAITER);
}

static void start(struct lone *l, struct tenancy *t, const struct event *e)
{
    struct tenant *booking = find(t, e->vm);

    if (t->holder.vm != 0) {
        sim_fail(l->w, "%s has two holders: %s and %s", e->machine, t->holder.owner, e->owner);
    }
    t->holder = tenant_of(l, e);
    if (booking != NULL) {
        t->holder.guests = drop_booking(t, booking).guests;
        note_if(t->holder.guests != 0, TENANCY_STARTED_WITH_GUESTS);
    } else if (t->leaving.vm != 0) {
        take(l, t, e);
    }
}

static bool overlap(const struct tenant *a, const struct tenant *b)
{
    return a->from_ms < b->until_ms && b->from_ms < a->until_ms;
}

static void book(struct lone *l, struct tenancy *t, const struct event *e)
{
    struct tenant booking = tenant_of(l, e);
    const struct tenant *old = &t->leaving;

    if (find(t, e->vm) != NULL) { /* it was missed only by a wrong clock */
        return;
    }
    for (uint32_t i = 0; i < t->booking_count; i++) {
        if (overlap(&t->bookings[i], &booking)) {
            sim_fail(l->w, "%s has two bookings at one time", e->machine);
        }
    }
    if (old->vm != 0 && (strcmp(old->owner, e->owner) != 0 || strcmp(old->name, e->name) != 0 ||
                         vmid_number(e->vm) <= vmid_number(old->vm))) {
        sim_fail(l->w, "a moved booking has another owner or name, or an old number");
    }
    booking.guests = old->guests;
    t->bookings[t->booking_count++] = booking;
    note_if(old->vm != 0, TENANCY_MOVED);
    note_if(old->vm != 0 && overlap(old, &booking), TENANCY_MOVED_WITHIN_ITSELF);
    note_if(old->guests != 0, TENANCY_MOVED_WITH_GUESTS);
}

static void change_access(struct lone *l, struct tenant *t, const struct event *e)
{
    const unsigned bit = 1U << (e->access_user[0] - 'a');

    if (strcmp(e->by, t->owner) != 0) {
        sim_fail(l->w, "a change of access has the author '%s'", e->by);
    }
    if (e->access_change == ACCESS_ALLOWED || e->access_change == ACCESS_DISALLOWED) {
        t->guests = e->access_change == ACCESS_ALLOWED ? t->guests | bit : t->guests & ~bit;
    } else {
        (void)fly_copy_string(t->offered_to, sizeof t->offered_to,
                              e->access_change == ACCESS_OFFERED ? e->access_user : "");
        t->offer_term = slice_totals(l->follower)->term;
    }
}

static void end(struct lone *l, struct tenancy *t, struct tenant *known, const struct event *e)
{
    const struct tenant gone = known == &t->holder ? *known : drop_booking(t, known);

    if (known == &t->holder) {
        t->holder = (struct tenant){.vm = 0};
    }
    if (e->end_cause == END_TAKEN && (e->machine_cores_free != 0 || e->other_vm == 0)) {
        sim_fail(l->w, "%s is free during a hand-over", e->machine);
    }
    if (e->end_cause == END_TAKEN || e->end_cause == END_MOVED) {
        t->leaving = gone;
        t->successor = e->other_vm;
    }
}

void tenancy_follow(struct lone *l, struct tenancy *t, const struct event *e)
{
    struct tenant *known = e->vm != 0 ? find(t, e->vm) : NULL;
    const bool begins = e->type == EVENT_VM_STARTED || e->type == EVENT_VM_BOOKED;

    if (t->leaving.vm != (begins ? e->other_vm : 0) ||
        (t->leaving.vm != 0 && t->successor != e->vm)) {
        sim_fail(l->w, "a predecessor and its successor on %s do not follow each other",
                 e->machine);
    }
    if (begins) {
        (e->type == EVENT_VM_STARTED ? start : book)(l, t, e);
        t->leaving = (struct tenant){.vm = 0};
    } else if (e->vm == 0) {
        return;
    } else if (known == NULL) {
        sim_fail(l->w, "an event of a VM that has ended on %s", e->machine);
    } else if (e->type == EVENT_VM_ACCESS) {
        change_access(l, known, e);
    } else if (e->type == EVENT_VM_CHANGED) {
        if (known->is_fixed && tenant_of(l, e).end_ms > known->end_ms + DRIFT_MS) {
            sim_fail(l->w, "a fixed end on %s has moved", e->machine);
        }
        known->end_ms = tenant_of(l, e).end_ms;
    } else if (e->state == VM_DESTROYED) {
        end(l, t, known, e);
    }
}

static void compare_one(struct lone *l, const struct tenant *t, const struct slice_state *s)
{
    const struct slice_record *r = slice_record_at(s, slice_vm_find(s, t->vm));
    const struct vm_access *access = &r->tenure.access;
    unsigned guests = 0;

    for (unsigned i = 0; i < TENANCY_USERS; i++) {
        guests |= (unsigned)guests_have(access->guests, tenancy_users[i]) << i;
    }
    if (r->kind != RECORD_VM || r->state == VM_DESTROYED || guests != t->guests ||
        strcmp(access->offered_to, t->offered_to) != 0 || access->continues != t->continues ||
        r->tenure.fixed_end != t->is_fixed) {
        sim_fail(l->w, "a replica differs from the events about %s's VM %llx", t->owner,
                 (unsigned long long)t->vm);
    }
}

void tenancy_compare(struct lone *l, struct tenancy *t, const struct slice_state *s)
{
    if (t->leaving.vm != 0) {
        sim_fail(l->w, "an entry has ended a VM without its successor");
    }
    if (t->holder.vm != 0) {
        compare_one(l, &t->holder, s);
    }
    for (uint32_t i = 0; i < t->booking_count; i++) {
        compare_one(l, &t->bookings[i], s);
    }
}
