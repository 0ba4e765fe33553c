/*
 * direct - calls that act on a VM directly, and that concern an app's record: Run, LaunchMany and
 * Want.
 */
#ifndef FLY_NODE_APPS_COORDINATOR_DIRECT_H
#define FLY_NODE_APPS_COORDINATOR_DIRECT_H

#include "node/server/method.h"

/* True: the call was refused. */
bool direct_intercepts(struct front *f, const struct front_request *in);

#endif
