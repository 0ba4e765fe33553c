/* plan - what `flyrpc deploy --plan` reports about a single program. */
#ifndef FLY_CLIENT_DEPLOY_PROGRAM_PLAN_H
#define FLY_CLIENT_DEPLOY_PROGRAM_PLAN_H

#include "client/deploy/prepare/plan_print.h"

/* Takes over `summary`. */
struct plan_report program_plan_report(const struct deploy_plan *plan, json_t *summary);

#endif
