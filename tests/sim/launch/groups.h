/*
 * groups - teachers book several machines of three slices at once, while leaders and edges crash.
 *
 * Each request runs the edge's cores: group.h, together.h and launch.h. A request gets all of its
 * machines or none, and no machine is booked twice. Without faults, a request is refused only if
 * others have too many machines, and nothing is undone.
 */
#ifndef FLY_TESTS_SIM_LAUNCH_GROUPS_H
#define FLY_TESTS_SIM_LAUNCH_GROUPS_H

#include "tests/sim/launch/sim.h"

void groups_run(struct sim_world *w, uint64_t steps);
/* Prints how often each case has happened in all runs. False: one never has. */
bool groups_covered(void);

#endif
