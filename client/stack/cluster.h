/* cluster - what the translation of a project needs to know about the cluster. */
#ifndef FLY_CLIENT_STACK_CLUSTER_H
#define FLY_CLIENT_STACK_CLUSTER_H

#include "client/stack/stack.h"

/* Sets stack->volumes and stack->may_publish_https, after a first translation. Returns an exit
 * code, and has shown any failure. */
int cluster_describe(struct stack *stack, const struct deploy_target *t);
/* The memory limit for a service that states none: all that a host offers. 0: no host is known. */
uint64_t cluster_memory_limit(const struct deploy_target *t);

#endif
