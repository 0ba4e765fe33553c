/*
 * volume_users - what the records of apps say about the volumes that hosts list.
 */
#ifndef FLY_NODE_STORAGE_VOLUME_USERS_H
#define FLY_NODE_STORAGE_VOLUME_USERS_H

#include "fly/v1/edge.pb-c.h"
#include "node/platform/platform_base/handler.h"
#include "node/server/pool.h"

/* Fills in HostVolume.apps, from the pool. */
void volume_users_name(const struct front *f, Fly__V1__VolumesReply *reply, struct pool *pool);

enum volume_use { VOLUME_UNUSED, VOLUME_MOUNTED, VOLUME_USE_UNKNOWN };
/* Whether an app mounts the volume from the host of `slice`, or from any host if that is 0. */
enum volume_use volume_users_find(const struct front *f, const char *owner, const char *name,
                                  uint32_t slice);

/* `all` lists the copies of one volume. Leaves in it those on `machine`, or all if that is empty.
 * Returns whether there are any, and all may be removed. Otherwise their `failed` says why not. */
bool volume_users_allow_removal(const struct front *f, const char *machine,
                                Fly__V1__VolumesReply *all, struct pool *pool);

#endif
