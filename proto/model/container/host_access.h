/*
 * host_access - matches what a container wants of its host against what the host allows. Pure.
 *
 * Both are lists of items. An item is a setting of the host's policy file, with one of its values:
 *
 *   paths=/srv/media   paths=/srv/photos:ro   paths=/mnt/nas:host-ids   devices=/dev/dri
 *   capabilities=NET_ADMIN   privileged   host_network
 *
 * Paths are compared as text, which is enough for placement. The agent also follows symbolic links
 * (node/platform/runtime/agent/access/grant.h).
 */
#ifndef FLY_PROTO_MODEL_CONTAINER_HOST_ACCESS_H
#define FLY_PROTO_MODEL_CONTAINER_HOST_ACCESS_H

#include <stdbool.h>
#include <stddef.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/arena.h"

#define HOST_ACCESS_FILE "/etc/flylight/host-access.json"
#define HOST_ACCESS_HINT                                                                           \
    "only root on that machine can allow it; the default file is " HOST_ACCESS_FILE

enum {
    HOST_ACCESS_ARENA_SIZE = 64 << 10, /* enough for the container of any valid workload */
    HOST_ACCESS_ITEMS_MAX = 1024,
};

struct host_access {
    char **items;
    size_t count;
};

/* An item of the settings "paths" or "devices". */
struct host_access_path {
    const char *path; /* not terminated */
    size_t size;
    bool device;
    bool read_only;
    bool host_ids;
};

/* The items live in the arena. `c` may be NULL. False: the arena is too small. */
bool host_access_wanted(const Fly__V1__Container *c, struct fly_arena *arena,
                        struct host_access *out);
/* If not, `missing` gets the JSON object to add to the policy file, with as many of the missing
 * items as fit in `size` bytes. `missing` may be NULL. */
bool host_access_allows(struct host_access allowed, struct host_access wanted, char *missing,
                        size_t size);

/* False: the item belongs to another setting. */
bool host_access_parse_path(const char *item, struct host_access_path *out);
/* Whether `inner` is `outer` or lies below it. */
bool host_access_contains(const char *outer, size_t outer_size, const char *inner,
                          size_t inner_size);
/* Whether every host allows this source, such as /etc/localtime. It is always mounted read-only. */
bool host_access_is_harmless(const Fly__V1__HostPath *p);

#endif
