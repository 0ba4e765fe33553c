/* node_clock - what a node reports about its wall clock. */
#ifndef FLY_NODE_LOOP_NODE_CLOCK_H
#define FLY_NODE_LOOP_NODE_CLOCK_H

#include "fly/v1/admin.pb-c.h"

/* Fills and returns `out`. NULL: the clock is settled, or has never jumped. */
Fly__V1__ClockJump *node_clock_jump(Fly__V1__ClockJump *out);

#endif
