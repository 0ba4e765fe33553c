/*
 * renewals - passes the leases of VMs to their keepers, and those of volumes to their trackers. It
 * also observes and ends the streams to synchronous standbys, since a broken one pauses its app.
 * Shell.
 *
 * The agent's loop may wait for a disk for longer than any lease lasts, so this module has a thread
 * of its own. That thread does not judge the disk: the node stops renewing when the disk's monitor
 * reports a failure or a hang.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_RENEWALS_H
#define FLY_NODE_RUNTIME_AGENT_RENEWALS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

struct agent;
struct renewals;

/* The agent's directories must be open. NULL: errno. */
struct renewals *renewals_create(struct agent *a);
/* Drops the orders that wait. NULL is allowed. */
void renewals_destroy(struct renewals *r);

/* These two never wait for a disk, and any thread may call them. */

/* The agent's core may have a new lease for a keeper. */
void renewals_wake(struct renewals *r);
/* Must see every packed fly.v1.StandbyOrder, in the node's order. True: the order is only a
 * renewal or about a stream, which this module answers. */
bool renewals_take_order(struct renewals *r, struct fly_bytes packed, uint64_t ticket);

/* Gives the group's tracker the latest lease that the node has ordered, because an order that has
 * waited for the loop may be outdated. Returns the end of that lease; 0: errno. */
int64_t renewals_tell_tracker(struct renewals *r, uint64_t group);

#endif
