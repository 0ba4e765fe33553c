/*
 * app_access - what a collaborator may use of another user's things: the releases, replicas and
 * volumes of the shared app, and nothing else.
 */
#ifndef FLY_NODE_APPS_RECORDS_APP_ACCESS_H
#define FLY_NODE_APPS_RECORDS_APP_ACCESS_H

#include "node/platform/platform_base/handler.h"

/* The hooks through which the other subjects of the front ask. */
extern const struct front_sharing app_sharing;

/* Whether the user is `owner`, an admin, or a collaborator of the app. */
bool app_access_allows(const struct front *f, const struct gate_peer *user, const char *owner,
                       const char *name);
/* Whether the user may stage the workload, which has a release. Else PERMISSION_DENIED. */
enum fly_status app_access_stage(const struct front *f, const struct gate_peer *user,
                                 const Fly__V1__Workload *w, struct fly_error *error);
/* False: the workload states the size of a volume that the user may not grow. */
bool app_access_may_grow(const struct gate_peer *user, const Fly__V1__Workload *w);
/* PERMISSION_DENIED: the workload would grow one of the owner's volumes, which `told` lists.
 * UNAVAILABLE: that is unknown. */
enum fly_status app_access_sizes(const Fly__V1__Workload *w, const Fly__V1__VolumesReply *told,
                                 struct fly_error *error);
/* PERMISSION_DENIED: a change of the app with these mounts (NAME:PATH) is certain to be refused. */
enum fly_status app_access_change(const struct front *f, const struct gate_peer *user,
                                  const char *name, char *const *mounts, size_t mount_count,
                                  struct fly_error *error);
/* PERMISSION_DENIED: the app is not public yet, and the user may not make it so. */
enum fly_status app_access_public(const struct front *f, const struct gate_peer *user,
                                  const char *name, struct fly_error *error);
/* PERMISSION_DENIED: the app is another user's, so its links do not lead to this user's apps. */
enum fly_status app_access_database(const struct front *f, const struct gate_peer *user,
                                    const char *name, struct fly_error *error);

#endif
