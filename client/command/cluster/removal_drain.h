/* removal_drain - the drains of `flyrpc machines remove`. */
#ifndef FLY_CLIENT_COMMAND_CLUSTER_REMOVAL_DRAIN_H
#define FLY_CLIENT_COMMAND_CLUSTER_REMOVAL_DRAIN_H

#include "client/command/cluster/removal.h"

/* Cordons and drains what the removal cannot keep, by the last survey: in the node's slice, and in
 * the retired slices that end. Returns an exit code, and has shown a failure. */
int removal_drain(struct removal *r);
/* Destroys the held VMs that the last check has found lost, and waits until their holders have
 * released them, or their leases have ended. */
enum fly_status removal_await_holders(struct removal *r, struct fly_error *error);

#endif
