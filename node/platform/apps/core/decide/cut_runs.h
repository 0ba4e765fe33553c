/*
 * cut_runs - adds to an app's history the scheduled runs that a stop has cut off. Their hosts
 * report them until the record has them. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_CUT_RUNS_H
#define FLY_NODE_APPS_CORE_DECIDE_CUT_RUNS_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* Whether the history still needs an event for the AppCutRun with this id. */
bool cut_runs_lack(const Fly__V1__App *app, uint64_t id);
void cut_runs_plan(struct app_draft *d, const struct app_view *v);

#endif
