/*
 * cleaning - the scenario `sim_run --cleaning`: users, cleaners, checks and an admin at one slice,
 * whose leader crashes and returns with another clock. The judge keeps its own account of dirt,
 * from the events of VMs and from the commands that really ran, and never reads a machine's care.
 */
#ifndef FLY_TESTS_SIM_LAUNCH_CLEANING_H
#define FLY_TESTS_SIM_LAUNCH_CLEANING_H

#include "tests/sim/launch/sim.h"

enum { DIRT_MACHINES = 3, DIRT_SHARES_MAX = 256 };

/* What is true of one machine. */
struct dirt {
    uint32_t holders;
    bool soiled;      /* a reservation has ended since the last whole cleaning */
    bool needs_whole; /* and then its last VM has */
    bool down;
    bool runs; /* a command cleans it now */
    bool runs_whole;
    uint32_t share_count;
    struct dirty_share {
        uint64_t vm;
        uint64_t gpus;
        uint32_t cores;
    } shares[DIRT_SHARES_MAX];
    uint32_t held_cores;
};

void cleaning_run(struct sim_world *w, uint64_t steps);
/* Whether the seeds so far have met every change of a machine's care. */
bool cleaning_covered(void);

/* cleaning_judge.c */
void dirt_follow(struct sim_world *w, struct dirt *d, const struct event *e, uint32_t cores);
void dirt_begin_command(struct sim_world *w, struct dirt *d, bool whole);
/* `vm`: of the share that it was for. */
void dirt_end_command(struct dirt *d, uint64_t vm, bool succeeded);

#endif
