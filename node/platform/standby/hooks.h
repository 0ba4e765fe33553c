/*
 * hooks - what the app reconciler needs to know of this host's copies.
 */
#ifndef FLY_NODE_STANDBY_HOOKS_H
#define FLY_NODE_STANDBY_HOOKS_H

#include "node/platform/standby/parts.h"

extern const struct standby_hooks standby_hooks;

/* Whether the coordinator should look at the group's app. */
bool hooks_need_decision(struct group *g);

#endif
