/* plan - what `flyrpc deploy --plan` reports about a Compose project. */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_PLAN_H
#define FLY_CLIENT_DEPLOY_COMPOSE_PLAN_H

#include "client/deploy/compose/stack.h"
#include "client/deploy/prepare/plan_print.h"

/* Takes over `summary`. */
struct plan_report stack_plan_report(const struct stack *stack, json_t *kept, json_t *summary);

#endif
