/*
 * changes - takes a user's change of an app to the coordinator.
 */
#ifndef FLY_NODE_APPS_COORDINATOR_CHANGES_H
#define FLY_NODE_APPS_COORDINATOR_CHANGES_H

#include "fly/v1/apps.pb-c.h"
#include "node/server/method.h"

/* Clients older than 0.13.0 launch, destroy and start replicas themselves, which hosts would undo.
 * True: the call was refused, or will be dispatched again once the app is marked as unmanaged. */
bool changes_yield(struct front *f, const struct front_request *in, const char *name,
                   const char *owner);
/* For a call of Trash.Empty, which is dispatched again after the change. If the change fails,
 * `empty` finishes the call. */
void changes_free_name(struct front *f, struct rpc_call *call, const Fly__V1__App *app,
                       int64_t trashed_ms, void (*empty)(struct front *f, struct rpc_call *call));

#endif
