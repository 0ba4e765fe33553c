/*
 * regroup - creates the entries of groups in a draft, and changes their volumes. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_REGROUP_H
#define FLY_NODE_APPS_CORE_STANDBY_REGROUP_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/view.h"

/* An entry that the caller fills in. Makes room by forgetting the oldest entry without a standby.
 * NULL: every entry has one. */
Fly__V1__AppStandby *regroup_add_entry(struct app_draft *d);
/* An entry without a standby for exactly these volumes, none of which has one. NULL: the record
 * has no room. */
Fly__V1__AppStandby *regroup_open(struct app_draft *d, const struct app_view *v,
                                  const struct volume_names *group);
/* The first entry with a lasting standby whose primary is the host; NULL: there is none. */
Fly__V1__AppStandby *regroup_entry_on(struct app_draft *d, uint32_t slice);
/* Whether the entry's volumes may change now. A handover in progress would not include the change,
 * so the primary must have reported that it has none. */
bool regroup_is_safe(const Fly__V1__App *app, const struct app_view *v,
                     const Fly__V1__AppStandby *entry);
/* Volumes that stay must keep their order, and come first. False: the draft has no room. */
bool regroup_set(struct app_draft *d, Fly__V1__AppStandby *entry, const struct volume_names *group);
/* Whether a replica on the process's host shows that its volumes exist. */
bool regroup_has_run(const struct app_view *v, const Fly__V1__AppProcess *p);

#endif
