/*
 * front_group - a booking for which the edge chooses the machines, as core/group.h describes.
 * front_together.c launches its VMs, and asks here between two of them.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_GROUP_H
#define FLY_NODE_PLACEMENT_FRONT_GROUP_H

#include "node/placement/launch.h"

struct front_group;

struct front_group *front_group_create(struct front *f, struct rpc_call *call,
                                       const struct launch_spec *spec, bool partial);
/* Gives the lock back. NULL is fine. */
void front_group_free(struct front_group *g);

/* Confines the launch of the VM with this index to its machine, or to its key. */
void front_group_aim(struct front_group *g, uint32_t made, struct launch_spec *spec);
/* That launch has found no room. True: there will be another plan. `spec` has the quota. */
bool front_group_plans_again(struct front_group *g, uint32_t made, const struct launch_spec *spec);
/* Goes on with a plan that is due. True: no launch may begin yet. */
bool front_group_is_planning(struct front_group *g, struct owner_now now);
/* Whether a survey holds the call, and answers it if the node stops. */
bool front_group_has_lent_call(const struct front_group *g);

/* Why the slot's last launch has found no room. It may replace that launch's spec. */
void front_group_say(struct front_group *g, struct launch_slot *slot, uint32_t made,
                     struct refusal *r);
/* Answers the call, with a later period if one would help. Does not free `g`. */
void front_group_refuse(struct front_group *g, struct launch_slot *slot, struct refusal *r);

#endif
