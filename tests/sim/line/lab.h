/* lab - the part of sim_line in which a lab's users reserve whole machines. */
#ifndef FLY_TESTS_SIM_LINE_LAB_H
#define FLY_TESTS_SIM_LINE_LAB_H

#include <stdbool.h>
#include <stdint.h>

void lab_run(uint64_t seed);
/* Prints what the runs have played, and returns whether they have played everything. */
bool lab_report(void);

#endif
