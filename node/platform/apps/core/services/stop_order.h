/*
 * stop_order - stops services in the reverse order of their dependencies. Pure.
 *
 * Hosts see only their own replicas, so the order is in the record: a stopped service keeps running
 * until App.stop_depth exceeds its depth. The coordinator raises that number as replicas exit, and
 * does not wait for an unreachable host. A destroyed app keeps its release in App.ending meanwhile.
 */
#ifndef FLY_NODE_APPS_CORE_SERVICES_STOP_ORDER_H
#define FLY_NODE_APPS_CORE_SERVICES_STOP_ORDER_H

#include "node/platform/apps/core/draft.h"
#include "node/platform/apps/core/view.h"

/* Call this after a change has stopped services, or has destroyed the app and set `ending`. */
void stop_order_begin(struct app_draft *d, const struct app_view *v);
void stop_order_step(struct app_draft *d, const struct app_view *v);
/* Whether a replica that should stop must wait for other services first. */
bool stop_order_holds(const Fly__V1__App *app, const Fly__V1__AppReplica *r);

#endif
