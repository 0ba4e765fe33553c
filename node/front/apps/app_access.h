/*
 * app_access - what a collaborator may use of another user's things: the releases, replicas and
 * volumes of the shared app, and nothing else.
 */
#ifndef FLY_NODE_FRONT_APPS_APP_ACCESS_H
#define FLY_NODE_FRONT_APPS_APP_ACCESS_H

#include "node/front/core/front_parts.h"

/* The hooks through which the other subjects of the front ask. */
extern const struct front_sharing app_sharing;

/* Whether the user is `owner`, an admin, or a collaborator of the app. */
bool app_access_allows(const struct front *f, const struct gate_peer *user, const char *owner,
                       const char *name);
/* Whether the user may stage the workload, which has a release. Else PERMISSION_DENIED. */
enum fly_status app_access_stage(const struct front *f, const struct gate_peer *user,
                                 const Fly__V1__Workload *w, struct fly_error *error);

#endif
