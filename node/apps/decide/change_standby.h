/*
 * change_standby - applies a user's fly.v1.StandbyChange to a record, or refuses it. Pure.
 */
#ifndef FLY_NODE_APPS_DECIDE_CHANGE_STANDBY_H
#define FLY_NODE_APPS_DECIDE_CHANGE_STANDBY_H

#include "node/apps/decide/change_parts.h"

/* These return false after a refusal. */
bool change_standby(const struct change *c);
/* A deploy must not begin during a move, or give a process a volume that its standby lacks. */
bool change_spares_standbys(const struct change *c);

#endif
