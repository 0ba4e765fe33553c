/* plan - prints what `flyrpc deploy --plan` would do with a Compose project. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_PLAN_H
#define FLY_CLIENT_DEPLOY_COMPOSE_PLAN_H

#include "client/deploy/compose/stack.h"

/* `kept` is an array of the settings that come from earlier deploys. */
void stack_plan_put(const struct stack *stack, const struct command *command, const char *region,
                    json_t *kept, json_t *summary);

#endif
