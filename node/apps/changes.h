/*
 * changes - takes a user's change of an app to the coordinator.
 */
#ifndef FLY_NODE_APPS_CHANGES_H
#define FLY_NODE_APPS_CHANGES_H

#include "node/server/method.h"

/* Clients older than 0.13.0 launch, destroy and start replicas themselves, which hosts would undo.
 * True: the call was refused, or will be dispatched again once the app is marked as unmanaged. */
bool changes_yield(struct front *f, const struct front_request *in, const char *name,
                   const char *owner);

#endif
