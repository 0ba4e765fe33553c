/*
 * volume_group - the services that shared volumes connect, and that therefore share a host. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_SERVICES_VOLUME_GROUP_H
#define FLY_NODE_APPS_CORE_SERVICES_VOLUME_GROUP_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/place.h"

/* Marks `p`, a process of the release, and those that it shares volumes with, even indirectly. */
void volume_group_of(const Fly__V1__AppRelease *release, const Fly__V1__AppProcess *p,
                     bool member[static APP_PROCESSES_MAX]);
/* Gives all services of each group in the draft's rollout the same `slice`. Adds no slots. */
bool volume_groups_place(struct app_draft *d, const struct app_view *v,
                         struct app_refusal *refusal);

#endif
