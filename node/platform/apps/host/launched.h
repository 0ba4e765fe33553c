/*
 * launched - the links of the launched VMs on this host. No record has them, so the host reads them
 * from the VMs' workloads. The loop's thread only.
 */
#ifndef FLY_NODE_APPS_HOST_LAUNCHED_H
#define FLY_NODE_APPS_HOST_LAUNCHED_H

#include <stdbool.h>

#include "fly/v1/app_nodes.pb-c.h"
#include "node/server/pool.h"

struct front;

enum { NEIGHBORS_MAX = 2048 }; /* that the status of one app lists */

void launched_create(struct front *f);
void launched_destroy(struct front *f);
/* Asks the agent about new VMs. False: it has yet to answer, so call this again. */
bool launched_refresh(struct front *f);
/* Adds the VMs whose links lead to the app. */
void launched_report(const struct front *f, const Fly__V1__App *app, struct pool *pool,
                     Fly__V1__AppReport *report);

#endif
