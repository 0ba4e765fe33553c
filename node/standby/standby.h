/*
 * standby - this host's duties for the groups of volumes that have a standby: rounds, leases, moves
 * and promotions. node/standby/core/duty.h decides, and the agent does the work. The loop's thread
 * only.
 */
#ifndef FLY_NODE_STANDBY_STANDBY_H
#define FLY_NODE_STANDBY_STANDBY_H

#include <stdint.h>

struct front;

/* After the reconciler. */
void standby_create(struct front *f);
void standby_turn(struct front *f, int64_t now_ms);
int64_t standby_deadline(const struct front *f);
/* No new work begins. */
void standby_close(struct front *f);
/* The agent and the links have answered every call. */
void standby_destroy(struct front *f);

#endif
