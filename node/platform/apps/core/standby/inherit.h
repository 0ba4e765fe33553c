/*
 * inherit - makes an app synchronous because its database is, or a database because its app is.
 * Pure.
 *
 * The volumes change their group then, and must not fail over sooner than their user has chosen.
 * The takeover time and the failover time therefore come with the setting.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_INHERIT_H
#define FLY_NODE_APPS_CORE_STANDBY_INHERIT_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* The draft has a protection without `sync`. The times in a user's request, `given`, prevail; it
 * may be NULL. So does a longer failover time that a user has chosen earlier. */
void inherit_sync(struct app_draft *d, const struct app_view *v, const Fly__V1__AppProtection *from,
                  const Fly__V1__AppProtection *given);
/* Makes a group synchronous whose primary serves without a fence. */
void inherit_sync_in_group(const struct app_draft *d, Fly__V1__AppStandby *entry);

#endif
