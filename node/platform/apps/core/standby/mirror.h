/*
 * mirror - a database's side of a unit (node/platform/apps/core/unit.h): its record follows the
 * group of its app. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_MIRROR_H
#define FLY_NODE_APPS_CORE_STANDBY_MIRROR_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* Whether another app is responsible for the standby, so that the record must not start its own. */
bool mirror_replaces_standbys(const Fly__V1__App *app, const struct app_view *v);
/* Whether the entry is a standby of the database's own that the user wants to be synchronous. */
bool mirror_must_keep_sync(const Fly__V1__App *database, const Fly__V1__AppStandby *entry);
bool mirror_is_steady(const Fly__V1__App *app, const struct app_view *v);
/* Updates the mirror, and sends the processes to the group's primary. Ends a standby of the
 * database's own, so that its volumes can join the group. */
void mirror_plan(struct app_draft *d, const struct app_view *v);
/* Whether a database would be protected less than by `inherited`, if it left its app's group. */
bool mirror_lacks_protection(const Fly__V1__App *database, const Fly__V1__AppProtection *inherited);

#endif
