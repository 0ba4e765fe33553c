/* summary - what a deploy of the project would change in its app. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_SUMMARY_H
#define FLY_CLIENT_DEPLOY_COMPOSE_SUMMARY_H

#include "client/deploy/compose/stack.h"
#include "client/deploy/prepare/deploy.h"

/* For a plan, after secrets_choose: a summary (client/lib/output/shape_summary.h), which the caller
 * owns. It gives the services their secrets. */
json_t *stack_summarise(struct stack *stack, struct deploy *d);

#endif
