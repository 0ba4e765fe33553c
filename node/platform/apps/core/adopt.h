/*
 * adopt - writes a record for replicas that have none, as after the loss of the records. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_ADOPT_H
#define FLY_NODE_APPS_CORE_ADOPT_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/timers.h"
#include "node/platform/apps/core/view.h"

/* Whether hosts leave the app's replicas alone: it has no record, or a stored `unmanaged`. */
bool app_is_unmanaged(const Fly__V1__App *app);
/* Makes the record describe the newest release that runs, without restarting anything. */
void adopt_now(struct app_draft *d, const struct app_view *v);
/* The same, but only once every host has reported the same single release for a while. */
void adopt_when_stable(struct app_draft *d, const struct app_view *v, struct app_timers *timers);

#endif
