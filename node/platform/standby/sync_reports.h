/*
 * sync_reports - passes the failed syncs in the agent's list on to the coordinator, for volumes
 * with or without a standby. The agent keeps each one until the apps' histories have it.
 */
#ifndef FLY_NODE_STANDBY_SYNC_REPORTS_H
#define FLY_NODE_STANDBY_SYNC_REPORTS_H

#include "node/platform/standby/parts.h"

bool sync_reports_are_due(const struct standby *s, const Fly__V1__App *app);
void sync_reports_add(const struct standby *s, const Fly__V1__App *app, struct pool *pool,
                      Fly__V1__AppReport *out);
/* Names those that the agent may forget. The order borrows from the list and the pool. */
void sync_reports_confirm(const struct standby *s, struct pool *pool, Fly__V1__StandbyOrder *order);

#endif
