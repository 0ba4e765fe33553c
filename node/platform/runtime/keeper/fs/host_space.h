/*
 * host_space - the spare space of a host's file system (proto/base/disk_space.h). Shell.
 *
 * Blocks that a VM has allocated but not yet flushed still count as free on the host. The keeper of
 * each running VM therefore publishes them as a claim in one table in /run. A claim expires unless
 * it is renewed, so a killed keeper leaves nothing behind.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_HOST_SPACE_H
#define FLY_NODE_RUNTIME_KEEPER_FS_HOST_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct host_space {
    uint64_t total_bytes;
    uint64_t free_bytes;
    uint64_t reserve_bytes;
    uint64_t spare_bytes; /* free, less the reserve and all claims */
    uint64_t share_bytes; /* of the spare space, which disks may take without another check */
    uint32_t disks;       /* that have a claim */
    bool lacks_inodes;
};

/* For the file system that contains `path`. False: errno. */
bool host_space_read(const char *path, struct host_space *out);
/* Whether an operator should free space, although the trash can give `reclaimable_bytes` back. */
bool host_space_is_low(const struct host_space *space, uint64_t reclaimable_bytes);
/* Publishes or renews the claim of the disk image `path`, which is attached to /dev/loop`loop`. */
void host_space_claim(const char *path, uint32_t loop, uint64_t bytes, uint64_t share_bytes);
void host_space_release(uint32_t loop);

#endif
