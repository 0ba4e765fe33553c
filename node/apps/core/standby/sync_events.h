/* sync_events - puts the failed syncs that hosts report into the app's history. Pure. */
#ifndef FLY_NODE_APPS_CORE_STANDBY_SYNC_EVENTS_H
#define FLY_NODE_APPS_CORE_STANDBY_SYNC_EVENTS_H

#include "node/apps/core/draft.h"
#include "node/apps/core/view.h"

/* Whether the app uses the volume, and its history does not report that sync yet. One event covers
 * the failures of a minute, because several processes sync the volumes of one app. */
bool sync_events_lack(const Fly__V1__App *app, const Fly__V1__FailedSync *sync);
void sync_events_plan(struct app_draft *d, const struct app_view *v);

#endif
