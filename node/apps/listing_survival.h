/*
 * listing_survival - whether gathered apps survive the loss of a host, together with the apps that
 * they link to. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_LISTING_SURVIVAL_H
#define FLY_NODE_APPS_LISTING_SURVIVAL_H

#include "node/apps/core/standby/links.h"
#include "node/apps/gather.h"

/* The apps on which the gather must have reports too. */
void listing_linked_apps(const struct reconciler *r, const Fly__V1__App *app,
                         struct linked_apps *out);
/* The result is in the gather's pool; NULL: the app has no live release. All calls for one gather
 * must be in one turn of the loop. */
Fly__V1__AppSurvival *listing_survival(struct reconciler *r, struct gather *g,
                                       const Fly__V1__App *app, const struct app_view *view);

#endif
