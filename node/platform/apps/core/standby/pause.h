/*
 * pause - ends the standbys of volumes that a restore writes, and starts new ones with the same
 * settings afterwards. No copy from before the restore can then be promoted. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_PAUSE_H
#define FLY_NODE_APPS_CORE_STANDBY_PAUSE_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* `is_lost`: the primary was given up. The entry then no longer stands for the group's copies, so
 * their hosts set them aside, and no report about them counts. */
void pause_standby(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry,
                   bool is_lost);
/* Drops the settings that wait for the volume. False: there are none. */
bool pause_forget(struct app_draft *d, const char *volume);

bool pause_is_steady(const Fly__V1__App *app, const struct app_view *v);
/* Once the restore has ended, and as soon as a host can take the standby. */
void pause_plan(struct app_draft *d, const struct app_view *v);

#endif
