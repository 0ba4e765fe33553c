/*
 * members - the app's side of a unit (node/platform/apps/core/unit.h): which volumes of its
 * databases are in its groups. Pure.
 *
 * A member leaves only after its record has followed the group's latest primary. The entry is the
 * only place that says where the volume is until then.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_MEMBERS_H
#define FLY_NODE_APPS_CORE_STANDBY_MEMBERS_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/view.h"

/* Whether a database on a host that serves waits for a place in a group of the app. */
bool members_are_missing(const Fly__V1__App *app, const struct app_view *v);
/* Adds the volumes of the app's databases on the group's host that exist and have no standby. */
void members_add_uncovered(const Fly__V1__App *app, const struct app_view *v,
                           struct volume_names *group);
/* Lists the entry's members, after volumes have joined it. */
void members_record(struct app_draft *d, const struct app_view *v, Fly__V1__AppStandby *entry);
/* As groups_left_behind, for the app and its databases. */
const char *members_left_behind(const Fly__V1__App *app, const struct app_view *v,
                                const Fly__V1__AppStandby *entry, size_t count);
/* A process of the group that only a user may send to the standby's host, because of its machine
 * or its shared network. One with a machine comes first. NULL: there is none. */
const Fly__V1__AppProcess *members_find_tied(const Fly__V1__App *app, const struct app_view *v,
                                             const Fly__V1__AppStandby *entry);

bool members_are_steady(const Fly__V1__App *app, const struct app_view *v);
/* Notes that the members have followed a new primary, and drops those that no longer belong. */
void members_plan(struct app_draft *d, const struct app_view *v);

#endif
