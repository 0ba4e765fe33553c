/*
 * stock - whether this host stores what a group's processes run. A standby without it can take the
 * volumes, but cannot start the app.
 */
#ifndef FLY_NODE_STANDBY_STOCK_H
#define FLY_NODE_STANDBY_STOCK_H

#include "node/platform/standby/parts.h"

/* Whether the app and its databases could start here without a download. During a rollout, either
 * release will do. `entry` may be NULL. */
bool stock_is_complete(const struct group *g, const Fly__V1__AppStandby *entry);

#endif
