/*
 * streams - what an app's status says about its synchronous standbys. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_SURVIVAL_STREAMS_H
#define FLY_NODE_APPS_CORE_SURVIVAL_STREAMS_H

#include "node/platform/apps/core/survival/survival.h"
#include "node/platform/apps/core/view.h"

/* Whether the standby still hears a primary whose node does not answer. */
bool streams_outlive_node(const struct app_view *v, const Fly__V1__AppStandby *entry);
/* Fills in `sync` and `behind`, once `unprotected` is known. */
void streams_judge(Fly__V1__AppSurvival *out, const Fly__V1__App *app, const struct app_view *v);
/* Adds the state of a linked app: an app is synchronous only if all the data that it reaches is. */
void streams_add_link(struct app_survival *out, const Fly__V1__App *target,
                      Fly__V1__StandbySync sync);

#endif
