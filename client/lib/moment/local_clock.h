/*
 * local_clock - converts between instants and the readings of the user's clock. A *reading* is what
 * that clock shows, counted in seconds like UTC. The caller has called tzset.
 */
#ifndef FLY_CLIENT_LIB_MOMENT_LOCAL_CLOCK_H
#define FLY_CLIENT_LIB_MOMENT_LOCAL_CLOCK_H

#include <stdint.h>

enum { LOCAL_DAY_S = 24 * 3600 };

int64_t local_reading_s(int64_t instant_s);
/* How many instants have this reading, with the earlier one first. A change of daylight time may
 * repeat a reading, or skip it: then out[0] is as long after the change as the reading is after the
 * first skipped one. */
int local_instants(int64_t reading_s, int64_t out_s[static 2]);

#endif
