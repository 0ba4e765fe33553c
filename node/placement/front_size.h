/*
 * front_size - checks the size and the reservation of a launch.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_SIZE_H
#define FLY_NODE_PLACEMENT_FRONT_SIZE_H

#include "node/placement/launch.h"

/* Copies them into `spec`. False: the call was refused. */
bool front_launch_size(struct rpc_call *call, const Fly__V1__LaunchRequest *q,
                       struct launch_spec *spec);

#endif
