/*
 * strangers - what the status of an app shows to users who may not change the app.
 */
#ifndef FLY_NODE_APPS_STATUS_STRANGERS_H
#define FLY_NODE_APPS_STATUS_STRANGERS_H

#include "fly/v1/apps.pb-c.h"
#include "node/auth/core/gate.h"
#include "node/server/pool.h"

/* Removes the app's domains and the origin of its code from a copy of the status. Of the routes,
 * one domain without a name remains, so that the app does not look private. */
void strangers_hide(Fly__V1__AppStatus *copy, const struct gate_peer *user, struct pool *pool);

#endif
