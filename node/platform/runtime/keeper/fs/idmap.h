/*
 * idmap - mounts that show the host's user IDs 0 to 65535 as the IDs of a VM. Shell.
 * Source: mount_setattr(2).
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_IDMAP_H
#define FLY_NODE_RUNTIME_KEEPER_FS_IDMAP_H

#include <stdbool.h>
#include <stdint.h>

/* Returns a user namespace for the VM whose IDs begin at `ids`, or -1 with errno. */
int idmap_open(uint32_t ids);
/* Returns a detached mount of `source`, or -1 with errno. */
int idmap_clone(const char *source, int ids, uint64_t attributes);
/* Mounts the file or directory `source` at `target`, which it creates. With a NULL target, it only
 * checks that `source` supports such a mount. `attributes`: MOUNT_ATTR_*. False: errno. */
bool idmap_mount(const char *source, const char *target, int ids, uint64_t attributes);
/* The text for an errno of these functions. */
const char *idmap_error(int error);

#endif
