/*
 * standbys - keeps an app's slots on the hosts that may write to its volumes.
 * node/platform/standby/core/entry.h decides which those are. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_STANDBY_STANDBYS_H
#define FLY_NODE_APPS_CORE_STANDBY_STANDBYS_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

enum { STANDBYS_LOST_MS = 600000 }; /* a standby whose host is gone for this long is replaced */

bool standbys_are_steady(const Fly__V1__App *app, const struct app_view *v);
void standbys_plan(struct app_draft *d, const struct app_view *v);
/* The step that the primary of group `id` takes itself. False: the draft is unchanged. */
bool standbys_withdraw(struct app_draft *d, const struct app_view *v, uint64_t id,
                       enum withdrawal withdrawal);
/* Gives the processes that have the entry's volumes, and their slots, to its primary. */
void standbys_repoint(struct app_draft *d, const Fly__V1__AppStandby *entry);
/* Before a new primary gets the entry's processes: drops the volumes that its copy lacks, which
 * stay on their host. `report` may be NULL. */
void standbys_keep_copied(Fly__V1__AppStandby *entry, const Fly__V1__StandbyReport *report);
/* Whether membership shows a host that serves, other than `primary`. */
bool standbys_have_spare_host(const struct app_view *v, uint32_t primary);
/* Ends the app's protection. Its volumes stay where they are, without standbys. */
void standbys_end(struct app_draft *d);
/* NULL: the host has not reported on the group. */
const Fly__V1__StandbyReport *standbys_report(const struct app_host *host, uint64_t id);

#endif
