/* cluster - what the translation of a project needs to know about the cluster. */
#ifndef FLY_CLIENT_STACK_CLUSTER_H
#define FLY_CLIENT_STACK_CLUSTER_H

#include "client/stack/stack.h"

/* Sets stack->volumes and stack->may_publish_https, after a first translation. Returns an exit
 * code, and has shown any failure. */
int cluster_describe(struct stack *stack, const struct deploy_target *t);

/* Memory that hosts offer. Both are 0 if no host is known. */
struct cluster_memory {
    uint64_t usual_bytes; /* the limit for a service that states none */
    uint64_t largest_bytes;
};
struct cluster_memory cluster_memory(const struct deploy_target *t);

#endif
