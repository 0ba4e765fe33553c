/*
 * mount_list - everything that a service mounts, except secrets and configs, in one form.
 *
 * Each entry of service->mounts is an object with "kind", "source", "target" and "read_only":
 *   volume   the source is its name. May have "subpath", "nocopy" and "external"
 *   project  the source is a clean local path that is relative or begins with ~. May have
 *            "required", if a missing source is an error
 *   host     the source is a path on the host
 *   tmpfs    the source has the mount options
 */
#ifndef FLY_CLIENT_DEPLOY_COMPOSE_MOUNT_LIST_H
#define FLY_CLIENT_DEPLOY_COMPOSE_MOUNT_LIST_H

#include "client/deploy/compose/stack.h"

/* Sets `mounts` of every service from volumes, tmpfs, volumes_from and the image's VOLUMEs. */
void mount_list_all(const struct stack *stack);
/* Whether one of the service's mounts has this target. */
bool mount_list_has(const struct stack_service *service, const char *target);
/* The name of the volume that the service gets for a mount without a source. */
const char *mount_list_anonymous(const struct stack_service *service, const char *target);
/* The part of a clean path below a clean directory: "" for the directory itself, and NULL for a
 * path outside it. */
const char *mount_path_below(const char *path, const char *directory);

#endif
