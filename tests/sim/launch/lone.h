/*
 * lone - one slice for the scenarios that need no edge: a leader that crashes and returns from its
 * snapshot with another clock, a follower that applies the same log, and a network that loses,
 * delays and doubles calls.
 */
#ifndef FLY_TESTS_SIM_LAUNCH_LONE_H
#define FLY_TESTS_SIM_LAUNCH_LONE_H

#include "tests/sim/launch/sim.h"

enum { LONE_LOG_MAX = 16384, LONE_MAIL_MAX = 256 };

/* A call on its way to the leader. */
struct letter {
    int64_t due_ms;
    struct owner_call call;
    struct care_step step;
};

struct lone;

struct lone_scenario {
    void (*answered)(struct lone *l, const struct owner_answer *a);
    void (*happened)(struct lone *l, const struct event *e);
    /* The new leader has read its snapshot and the log, and does not lead yet. */
    void (*restored)(struct lone *l);
    /* Sets `start_ms` and `skew_ms` of the next leader. */
    void (*crashed)(struct lone *l);
};

struct lone {
    struct sim_world *w;
    const struct lone_scenario *scenario;
    unsigned crashes; /* in a thousand steps */
    struct owner_config config;
    struct owner *owner; /* NULL: down */
    int64_t start_ms;
    int64_t skew_ms;
    uint64_t term;
    uint64_t cookies;
    struct slice_state *follower;
    struct slice_effects effects;
    struct sim_entry log[LONE_LOG_MAX];
    uint32_t appended;
    uint32_t committed;
    struct sim_entry snapshot;
    uint32_t snapshot_index;
    struct letter mail[LONE_MAIL_MAX];
    uint32_t mail_count;
    struct owner_call earmark; /* the last launch that waits for its commit */
};

/* `l` is zeroed. This seeds the world's chance too. */
void lone_open(struct lone *l, struct sim_world *w, const struct lone_scenario *scenario,
               uint32_t machines);
void lone_close(struct lone *l);
/* On the leader's clocks. */
struct owner_now lone_now(const struct lone *l);
int64_t lone_delay(struct lone *l);
/* Returns the call's cookie. */
uint64_t lone_post(struct lone *l, struct owner_call call, struct care_step step);
/* Posts an OPEN of "ana" with a fresh key, and later commits its earmark unless the call does. */
uint64_t lone_launch(struct lone *l, struct owner_call call);
/* Adds the machines m0, m1 and so on, with 4 cores and 3 GPUs, unless the follower has them. */
void lone_add_machines(struct lone *l, uint32_t clean_s);
/* The leader starts if it is due, and does its work at the present time. */
void lone_step(struct lone *l);

#endif
