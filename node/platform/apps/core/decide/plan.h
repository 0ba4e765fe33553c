/*
 * plan - the coordinator's next change to a record: rollouts, healing and adoption. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_PLAN_H
#define FLY_NODE_APPS_CORE_DECIDE_PLAN_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

/* Whether the record needs no decision, by membership alone: `v` needs no reports or replicas. A
 * host asks for a decision itself when it refuses a replica, shuts down, or holds an ended lease.
 */
bool app_is_steady(const Fly__V1__App *app, const struct app_view *v);
/* Returns whether the draft has changed. It is then signed, and must be committed. */
bool app_plan(struct app_draft *d, const struct app_view *v, struct app_timers *timers);

#endif
