/*
 * neighbors - the entrances of an app that its own record does not show: the links and networks of
 * other apps, the links of launched VMs, and who added its domains.
 */
#ifndef FLY_NODE_APPS_STATUS_NEIGHBORS_H
#define FLY_NODE_APPS_STATUS_NEIGHBORS_H

#include "node/platform/apps/core/view.h"
#include "node/server/pool.h"

struct front;

/* Fills in `neighbors` and `domains` of the status's address, with memory from the pool. */
void neighbors_describe(const struct front *f, const struct app_view *view,
                        Fly__V1__AppStatus *status, struct pool *pool);

#endif
