/*
 * calendar - the bookings of a machine, and what they leave to others (proto/model/booking.h).
 *
 * A booking is a record in the state VM_BOOKED, which takes no room until it starts. Its machine's
 * calendar is an index of such records, so no snapshot stores it. A booking's times are on the wall
 * clock, while each holder's end is in slice time. A booking therefore never ends a holder: if the
 * clocks disagree, it starts late. Only COMMAND_START marks a booking as missed, and takes the mark
 * back if the clock was wrong. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_CALENDAR_H
#define FLY_NODE_SLICE_CORE_STATE_CALENDAR_H

#include "node/slice/core/state/state.h"
#include "proto/model/booking.h"

struct booking {
    uint64_t vm : 62; /* an id has 60 bits, and every booked machine has a whole calendar */
    bool missed : 1;
    bool maintenance : 1;
    uint32_t starts_s;
    uint32_t until_s;
};

struct calendar {
    struct booking at[BOOKINGS_MAX]; /* by their starts */
};

/* One moment on both clocks. */
struct slice_now {
    int64_t slice_ms;
    int64_t wall_ms;
};

/* Of the last entry. */
static inline struct slice_now slice_now(const struct slice_state *s)
{
    return (struct slice_now){slice_totals(s)->slice_ms, slice_totals(s)->wall_ms};
}

static inline int64_t slice_time_at(struct slice_now now, int64_t wall_ms)
{
    return wall_ms == STAY_ENDLESS ? STAY_ENDLESS : wall_ms - now.wall_ms + now.slice_ms;
}

/* Borrowed until the next apply; NULL behind the last one. */
const struct booking *slice_booking_at(const struct slice_state *s, uint32_t machine,
                                       uint32_t index);
/* The first one that is not missed; NULL: there is none. */
const struct booking *slice_next_booking(const struct slice_state *s, uint32_t machine);
/* The wall time by which a new VM must end, or STAY_ENDLESS. */
int64_t slice_boundary_ms(const struct slice_state *s, uint32_t machine);
/* The end of a held VM's lease after a renewal at this time, whatever is booked. */
int64_t slice_renewed_end(const struct slice_record *r, int64_t slice_ms, uint32_t lease_s);
/* The wall time at which the renewals of this held VM stop, or STAY_ENDLESS. Only maintenances and
 * the bookings that were made before the VM count, and only if it has no limit of its own. */
int64_t slice_lease_boundary_ms(const struct slice_state *s, const struct slice_record *r);
/* slice_renewed_end within that boundary. */
int64_t slice_lease_end(const struct slice_state *s, const struct slice_record *r,
                        struct slice_now now, uint32_t lease_s);
/* Whether a booking keeps the VM from ending at this slice time. */
bool slice_booking_forbids_end(const struct slice_state *s, const struct slice_record *r,
                               struct slice_now now, int64_t end_ms);
/* The end that a request for this one gets. A former end was told in whole seconds. */
int64_t slice_extended_end(const struct slice_record *r, int64_t end_ms);
/* A start in the past counts as now. */
uint32_t booking_start_s(const struct vm_terms *terms, int64_t wall_ms);
/* The slice time by which all VMs have left, for each of `count` machine slots from `first` on:
 * STAY_ENDLESS, or INT64_MIN for an empty machine. O(records) if one of them has VMs. */
void slice_last_ends(const struct slice_state *s, struct slice_now now, uint32_t first,
                     uint32_t count, int64_t *ends_ms);
/* For applying a stored entry, whose result must never change. Everybody else asks placing.h.
 * A predecessor must be a booking of the machine, and does not count. */
bool slice_may_book(const struct slice_state *s, uint32_t machine, const char *subject,
                    const struct vm_terms *terms, struct slice_now now);
/* The subject's bookings of the machine; 0 while it has too few for a user's limit to matter. */
uint32_t slice_own_bookings(const struct slice_state *s, uint32_t machine, const char *subject,
                            uint64_t omitted);
/* Whether COMMAND_START would give the booking its machine. */
bool slice_booking_may_start(const struct slice_state *s, uint32_t machine, const struct booking *b,
                             int64_t wall_ms);

static inline bool booking_is_over(const struct booking *b, int64_t wall_ms)
{
    return booking_ms(b->until_s) <= wall_ms;
}

/* --- for apply and snapshots --- */

/* Enters the record of a booking. False: the calendar is full, or has another one at that time. */
bool calendar_add(struct slice_state *s, const struct slice_record *r);
void calendar_drop(struct slice_state *s, const struct slice_record *r);
const struct booking *calendar_find(const struct slice_state *s, const struct slice_record *r);

#endif
