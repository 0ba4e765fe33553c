/* sync_events - puts failed syncs, and the state of a synchronous standby, into the app's history.
 * Pure. */
#ifndef FLY_NODE_APPS_CORE_STANDBY_SYNC_EVENTS_H
#define FLY_NODE_APPS_CORE_STANDBY_SYNC_EVENTS_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* Whether the app uses the volume, and its history does not report that sync yet. One event covers
 * the failures of a minute, because several processes sync the volumes of one app. */
bool sync_events_lack(const Fly__V1__App *app, const Fly__V1__FailedSync *sync);
void sync_events_plan(struct app_draft *d, const struct app_view *v);
/* The entry's copy has become stale or synchronous. The event replaces the previous one of its
 * kind, so that an unsteady link does not push a promotion out of the history. */
void sync_events_note_state(struct app_draft *d, const struct app_view *v,
                            const Fly__V1__AppStandby *entry);

#endif
