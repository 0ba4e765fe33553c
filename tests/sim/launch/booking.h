/*
 * booking - the scenario `sim_run --booking`: bookings, reservations and held commands at one slice
 * (lone.h), through takeovers, days of downtime and wrong clocks. One seed in four is calm, and has
 * none of those. The judge keeps its own calendar from the events, and never reads the slice's.
 */
#ifndef FLY_TESTS_SIM_LAUNCH_BOOKING_H
#define FLY_TESTS_SIM_LAUNCH_BOOKING_H

#include "tests/sim/launch/lone.h"

enum { AGENDA_MACHINES = 3, AGENDA_ENTRIES_MAX = 160, AGENDA_CORES = 4 };

enum agenda_case {
    AGENDA_ON_TIME,
    AGENDA_LATE,
    AGENDA_MISSED,
    AGENDA_REVIVED, /* it was missed only by a wrong clock */
    AGENDA_FORGOTTEN,
    AGENDA_CANCELLED,
    AGENDA_GAP_USED,
    AGENDA_EXTENSION_REFUSED,
    AGENDA_LEASE_CUT_SHORT,
    AGENDA_LEASE_OVERRUNS,
    AGENDA_HOLDER_PASSED, /* by a maintenance */
    AGENDA_SHORTENED,
    AGENDA_IDLE,
    AGENDA_OWN_LIMIT, /* these three: a booking has taken the last place */
    AGENDA_SHARED_LIMIT,
    AGENDA_ADMIN_LIMIT,
    AGENDA_CASES
};

/* A booking, or a VM that has the machine. */
struct agenda_entry {
    uint64_t vm;
    char owner[EVENT_NAME_SIZE]; /* of a booking */
    bool holds;
    bool missed;
    bool is_senior; /* the machine had no booking when it began, and no maintenance since */
    bool has_lease;
    uint32_t cores;
    int64_t starts_ms; /* these two: wall, of a booking */
    int64_t until_ms;
    int64_t end_slice_ms;    /* 0: it has no end */
    int64_t leased_until_ms; /* as its holder was told, on the simulation's clock */
};

/* What is true of one machine. */
struct agenda {
    uint32_t count;
    struct agenda_entry entries[AGENDA_ENTRIES_MAX];
    uint32_t idle_steps; /* in a row, although a booking is due */
};

void booking_run(struct sim_world *w, uint64_t steps);
/* Whether the seeds so far have met every agenda_case. */
bool booking_covered(void);

/* booking_judge.c */
void agenda_note(enum agenda_case what);
/* NULL: it has ended. */
struct agenda_entry *agenda_find(struct agenda *a, uint64_t vm);
void agenda_follow(struct lone *l, struct agenda *a, const struct event *e);
/* The answer to a renewal for `lease_s`. */
void agenda_judge_renewal(struct lone *l, struct agenda *a, const struct owner_answer *answer,
                          uint32_t lease_s);
/* After each step in which the leader could work. */
void agenda_judge_idle(struct lone *l, struct agenda *a);

#endif
