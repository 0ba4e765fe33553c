/*
 * protection - gives a protected app one group with a standby for each host that has its volumes,
 * and turns their failover on once the cluster has a quorum. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_PROTECTION_H
#define FLY_NODE_APPS_CORE_STANDBY_PROTECTION_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

enum { PROTECT_INTERVAL_MS = 1000 }; /* the default; tests/bench/standby_intervals measures it */

/* By membership alone. */
bool protection_is_steady(const Fly__V1__App *app, const struct app_view *v);
/* `found` names volumes that are known to exist, besides those of processes that have run. */
void protection_plan(struct app_draft *d, const struct app_view *v, char *const *found,
                     size_t found_count);
/* Whether the cluster should give the process's volumes a standby as soon as it can. */
bool protection_wants(const Fly__V1__App *app, const Fly__V1__AppProcess *p);
/* Whether another entry with a standby has the same primary. */
bool protection_is_split(const Fly__V1__App *app, const Fly__V1__AppStandby *entry);

/* A database with a synchronous standby of its own, which is to join the app's group. The app
 * becomes synchronous first, so that the database keeps its promise. Of several, it is the one
 * with the longest takeover time. NULL: there is none. */
const Fly__V1__App *protection_joining_sync_database(const Fly__V1__App *app,
                                                     const struct app_view *v);

#endif
