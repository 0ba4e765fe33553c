/*
 * neighbors - the entrances of an app that its own record does not show: the links and networks of
 * other apps, and who added its domains.
 */
#ifndef FLY_NODE_APPS_NEIGHBORS_H
#define FLY_NODE_APPS_NEIGHBORS_H

#include "fly/v1/apps.pb-c.h"
#include "node/server/pool.h"

struct front;

/* Fills in `neighbors` and `domains` of the status's address, with memory from the pool. */
void neighbors_describe(const struct front *f, Fly__V1__AppStatus *status, struct pool *pool);

#endif
