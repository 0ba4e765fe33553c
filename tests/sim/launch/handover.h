/*
 * handover - the scenario `sim_run --handover`: three users name guests, give and take machines,
 * and move bookings at one slice (lone.h), through takeovers. They often repeat a request with
 * another key before its answer has come. The judge knows only the events.
 */
#ifndef FLY_TESTS_SIM_LAUNCH_HANDOVER_H
#define FLY_TESTS_SIM_LAUNCH_HANDOVER_H

#include "proto/model/booking.h"
#include "tests/sim/launch/lone.h"

enum { TENANCY_MACHINES = 2, TENANCY_USERS = 3, TENANCY_BOOKINGS_MAX = BOOKINGS_MAX };

enum tenancy_case {
    TENANCY_TAKEN,
    TENANCY_TAKEN_AGAIN,
    TENANCY_TAKEN_FROM_EARLIER_LEADER, /* which had stored the offer */
    TENANCY_TAKEN_PAST_WAITER,
    TENANCY_MOVED,
    TENANCY_MOVED_WITHIN_ITSELF,
    TENANCY_MOVED_WITH_GUESTS,
    TENANCY_STARTED_WITH_GUESTS,
    TENANCY_REFUSED_BY_LOG, /* the leader had accepted the launch */
    TENANCY_REPLAYED,
    TENANCY_CASES
};

/* A reservation or a booking. */
struct tenant {
    uint64_t vm; /* 0: none */
    uint64_t continues;
    char owner[EVENT_NAME_SIZE];
    char name[EVENT_NAME_SIZE];
    char offered_to[EVENT_NAME_SIZE];
    uint64_t offer_term;
    unsigned guests; /* a bit for each user */
    int64_t end_ms;  /* of a reservation, in slice time; 0: it has none */
    int64_t from_ms; /* these two: wall, of a booking */
    int64_t until_ms;
    bool is_fixed;
};

/* What is true of one machine. */
struct tenancy {
    struct tenant holder;
    struct tenant bookings[TENANCY_BOOKINGS_MAX];
    uint32_t booking_count;
    struct tenant leaving; /* the next event must make its successor, … */
    uint64_t successor;    /* … this one */
};

extern const char *const tenancy_users[TENANCY_USERS];

void handover_run(struct sim_world *w, uint64_t steps);
/* Whether the seeds so far have met every tenancy_case. */
bool handover_covered(void);

/* handover_judge.c */
void tenancy_note(enum tenancy_case what);
void tenancy_follow(struct lone *l, struct tenancy *t, const struct event *e);
/* Between two entries: a replica must have what the events have told. */
void tenancy_compare(struct lone *l, struct tenancy *t, const struct slice_state *s);

#endif
