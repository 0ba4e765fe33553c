/*
 * planned_links - the links that an app would have after a deploy, in both directions.
 */
#ifndef FLY_CLIENT_DEPLOY_PREPARE_PLANNED_LINKS_H
#define FLY_CLIENT_DEPLOY_PREPARE_PLANNED_LINKS_H

#include "client/deploy/prepare/deploy.h"

/* The link to `name` that the live app has; NULL: it has none. */
const Fly__V1__AppNeighbor *deploy_links_find_live(const struct deploy_target *t, const char *name);
/* Appends the links to a list of shape_audience.h. */
void deploy_links_plan(const struct deploy *d, json_t *list);

#endif
