/*
 * leases - whether an app's failover makes its hosts depend on etcd. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_LEASES_H
#define FLY_NODE_APPS_CORE_LEASES_H

#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

/* Whether a primary must renew a lease in etcd. `app` may be NULL. */
bool leases_on_volumes(const Fly__V1__App *app);
/* Whether a release has `--failover TIME`. */
bool leases_on_replicas(const Fly__V1__App *app);
/* Whether the host of `slice` is the primary of such a volume. */
bool leases_on_primary(const Fly__V1__App *app, uint32_t slice);
/* Whether the coordinator has suspended the failover of a volume. */
bool leases_are_suspended(const Fly__V1__App *app);

#endif
