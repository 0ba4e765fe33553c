/*
 * change_standby - applies a user's fly.v1.StandbyChange to a record, or refuses it. Pure.
 */
#ifndef FLY_NODE_APPS_CORE_DECIDE_CHANGE_STANDBY_H
#define FLY_NODE_APPS_CORE_DECIDE_CHANGE_STANDBY_H

#include "node/platform/apps/core/decide/change_parts.h"

/* False after a refusal. */
bool change_standby(const struct change *c);

#endif
