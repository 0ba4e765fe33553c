/* node_clock - what a node reports about the jumps of wall clocks. */
#ifndef FLY_NODE_LOOP_NODE_CLOCK_H
#define FLY_NODE_LOOP_NODE_CLOCK_H

#include "fly/v1/admin.pb-c.h"
#include "gossip/gossip.h"
#include "proto/base/timeline.h"

/* Of this node's clock, for gossip. */
enum timeline_jump node_clock_last_jump(void);
/* Fills and returns `out`. NULL: the member's clock is settled, or has never jumped. */
Fly__V1__ClockJump *node_clock_jump(const struct gossip_member *member, Fly__V1__ClockJump *out);

#endif
