/* cluster - what the translation of a project needs to know about the cluster. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_CLUSTER_H
#define FLY_CLIENT_DEPLOY_COMPOSE_CLUSTER_H

#include "client/deploy/compose/stack.h"

/* Sets what the stack knows of the cluster and the live release, after a first translation. Returns
 * an exit code, and has shown any failure. */
int cluster_describe(struct stack *stack, struct deploy_target *t);
/* Only notes which service has the app's address. `live` may be NULL. */
void cluster_take_address(struct stack *stack, const Fly__V1__AppRelease *live);

#endif
