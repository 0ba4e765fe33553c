/*
 * front_obstacles - completes the refusal of a launch with the machines that would suit it, who has
 * them until when, and why they are cordoned. The sentence is made from the same fields that
 * programs get.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_OBSTACLES_H
#define FLY_NODE_PLACEMENT_FRONT_OBSTACLES_H

#include "node/placement/core/launch.h"
#include "node/server/handler.h"

/* Ends the call with the refusal and the tags of the launch's regions, now or once the owners have
 * named the holders. Copies what it needs. */
void front_obstacles_refuse(struct front *f, struct rpc_call *call, const struct launch_spec *spec,
                            const struct refusal *refusal);
/* The same for a part of a group's booking, whose refusal has its own advice. The machines in
 * `spared` could be booked, and so are no obstacles. It sorts them. */
void front_obstacles_refuse_group(struct front *f, struct rpc_call *call,
                                  const struct launch_spec *part, const struct refusal *refusal,
                                  char (*spared)[FLY_NAME_SIZE], size_t spared_count);

#endif
