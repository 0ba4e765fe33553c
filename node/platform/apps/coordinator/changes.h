/*
 * changes - takes a user's change of an app to the coordinator.
 */
#ifndef FLY_NODE_APPS_COORDINATOR_CHANGES_H
#define FLY_NODE_APPS_COORDINATOR_CHANGES_H

#include "fly/v1/apps.pb-c.h"
#include "node/server/method.h"

/* For a call of Trash.Empty, which is dispatched again after the change. If the change fails,
 * `empty` finishes the call. */
void changes_free_name(struct front *f, struct rpc_call *call, const Fly__V1__App *app,
                       int64_t trashed_ms, void (*empty)(struct front *f, struct rpc_call *call));

#endif
