/*
 * standbys - keeps an app's slots on the hosts that may write to its volumes. node/standby/entry.h
 * decides which those are. Pure.
 */
#ifndef FLY_NODE_APPS_STANDBY_STANDBYS_H
#define FLY_NODE_APPS_STANDBY_STANDBYS_H

#include "node/apps/draft.h"
#include "node/apps/view.h"

bool standbys_are_steady(const Fly__V1__App *app, const struct app_view *v);
void standbys_plan(struct app_draft *d, const struct app_view *v);
/* Gives the processes that have the entry's volumes, and their slots, to its primary. */
void standbys_repoint(struct app_draft *d, const Fly__V1__AppStandby *entry);
/* The app is destroyed. Its volumes stay where they are, without standbys. */
void standbys_end(struct app_draft *d);
/* NULL: the host has not reported on the group. */
const Fly__V1__StandbyReport *standbys_report(const struct app_host *host, uint64_t id);

#endif
