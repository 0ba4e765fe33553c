/*
 * booking - the rules of time that a slice, an edge and the line share about bookings. Pure.
 *
 * A booking is one whole machine from a later time on. Its times are on the wall clock. Its
 * *boundary* is its start less the machine's cleaning time: everybody else must have left by then.
 */
#ifndef FLY_PROTO_MODEL_BOOKING_H
#define FLY_PROTO_MODEL_BOOKING_H

#include "proto/model/placement.h"

enum {
    BOOKINGS_SHARED_MAX = 128, /* of one machine */
    BOOKINGS_OWN_MAX = 64,     /* of one user there */
    BOOKINGS_ADMIN_EXTRA = 2,  /* beyond either */
    BOOKINGS_MAX = BOOKINGS_SHARED_MAX + BOOKINGS_ADMIN_EXTRA,
    BOOKING_AHEAD_MAX_S = 90 * 24 * 3600, /* from now to its end */
    BOOKINGS_SHORT_MAX = 32,              /* these two: of CALENDAR_SHORT */
    BOOKING_AHEAD_SHORT_S = 30 * 24 * 3600,
    BOOKING_PAST_MAX_S = 300,    /* a start so long ago counts as now */
    BOOKING_OPEN_LEASE_S = 3600, /* a lease without a limit is assumed to go on so long */
    BOOKING_NOTICE_S = 3600,     /* one that starts sooner may not pass a waiter */
    /* Slice time drifts against the wall clock, which must not part a booking from a reservation
     * that was made to end at its start. */
    BOOKING_SLACK_MS = 1000,
};

#define STAY_ENDLESS INT64_MAX

/* Which limits hold for a new booking. Its log entry stores this, so other counts need a new value.
 */
enum booking_calendar {
    CALENDAR_SHORT, /* until the cluster has CHANGE_LONG_CALENDARS */
    CALENDAR_LONG,
    CALENDAR_ADMIN,
    CALENDAR_MAINTENANCE, /* an admin's limits; only another booking can be in its way */
};

struct booking_limits {
    uint32_t all; /* bookings of the machine, with the new one and those that are missed */
    uint32_t own; /* the user's among them */
    uint32_t ahead_s;
};

static inline struct booking_limits booking_limits_of(uint8_t calendar)
{
    const uint32_t extra = calendar >= CALENDAR_ADMIN ? BOOKINGS_ADMIN_EXTRA : 0;

    return calendar == CALENDAR_SHORT
               ? (struct booking_limits){BOOKINGS_SHORT_MAX, BOOKINGS_SHORT_MAX,
                                         BOOKING_AHEAD_SHORT_S}
               : (struct booking_limits){BOOKINGS_SHARED_MAX + extra, BOOKINGS_OWN_MAX + extra,
                                         BOOKING_AHEAD_MAX_S};
}

/* `all` and `own` are the counts without the new booking. */
static inline bool booking_calendar_is_full(uint8_t calendar, size_t all, size_t own)
{
    return all >= booking_limits_of(calendar).all || own >= booking_limits_of(calendar).own;
}

static inline bool is_maintenance(const struct vm_terms *terms)
{
    return terms->calendar == CALENDAR_MAINTENANCE;
}

static inline int64_t booking_ms(uint32_t wall_s)
{
    return wall_s * INT64_C(1000);
}

/* STAY_ENDLESS if `starts_s` is 0. */
static inline int64_t booking_boundary_ms(uint32_t starts_s, uint32_t clean_s)
{
    return starts_s != 0 ? booking_ms(starts_s) - booking_ms(clean_s) : STAY_ENDLESS;
}

/* For how long a launch needs its machine; 0: it has no end. */
static inline uint32_t stay_seconds(uint32_t ttl_s, uint32_t lease_s)
{
    if (ttl_s != 0 || lease_s == 0) {
        return ttl_s;
    }
    return lease_s > BOOKING_OPEN_LEASE_S ? lease_s : BOOKING_OPEN_LEASE_S;
}

/* The wall time until which a launch at `wall_ms` needs its machine, or STAY_ENDLESS. */
static inline int64_t stay_end_ms(const struct vm_terms *terms, uint32_t ttl_s, int64_t wall_ms)
{
    const uint32_t stay_s = stay_seconds(ttl_s, terms->lease_s);

    if (terms->until_s != 0) {
        return booking_ms(terms->until_s);
    }
    return stay_s != 0 ? wall_ms + booking_ms(stay_s) : STAY_ENDLESS;
}

/* When a living VM is expected to have left. `end_ms` and `limit_ms` are as in struct vm, and all
 * three times are on one clock. */
static inline int64_t holder_end_ms(bool renews, int64_t end_ms, int64_t limit_ms, int64_t now_ms)
{
    if (!renews) {
        return end_ms != 0 ? end_ms : STAY_ENDLESS;
    }
    const int64_t last_ms = limit_ms != 0 ? limit_ms : now_ms + booking_ms(BOOKING_OPEN_LEASE_S);
    return last_ms > end_ms ? last_ms : end_ms;
}

#endif
