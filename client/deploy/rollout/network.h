/*
 * network - whether an app's replicas are routed (they have addresses) or relayed.
 *
 * The live release is the only record of the setting, so no kept option can contradict it.
 */
#ifndef FLY_CLIENT_DEPLOY_ROLLOUT_NETWORK_H
#define FLY_CLIENT_DEPLOY_ROLLOUT_NETWORK_H

#include "client/deploy/deploy_target.h"

/* Sets the subnet of programs that were made from the app's source, once `made_of` is complete. */
void deploy_network_choose(struct deploy_target *t);
/* Applies --network to the stored programs that deploy_target_load has read. */
void deploy_network_switch(struct deploy_target *t);
/* Whether a wanted process is routed. */
bool deploy_network_is_routed(const struct deploy_target *t);

#endif
