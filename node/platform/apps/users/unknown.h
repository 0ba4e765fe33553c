/* unknown - the collaborators who may be mistyped names. */
#ifndef FLY_NODE_APPS_USERS_UNKNOWN_H
#define FLY_NODE_APPS_USERS_UNKNOWN_H

#include "fly/v1/apps.pb-c.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/pool.h"

/* Fills AppStatus.unknown_collaborators. Invites, and tokens from a key file, are not on record
 * before their use, so the list justifies a warning but no refusal. */
void unknown_users_find(const struct front *f, const char *caller, Fly__V1__AppStatus *status,
                        struct pool *pool);

#endif
