/* hooks - the app platform, as a program gives it to node_add_platform. */
#ifndef FLY_NODE_PLATFORM_HOOKS_H
#define FLY_NODE_PLATFORM_HOOKS_H

#include "node/server/platform_hooks.h"

extern const struct platform_hooks app_platform;

#endif
