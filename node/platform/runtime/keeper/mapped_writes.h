/*
 * mapped_writes - finds the writes that a VM makes to its volumes through mmap. Shell.
 *
 * The kernel updates a file's change time whenever a clean page of a shared mapping is written.
 * Further writes to that page show only after its writeback, which is at most about 35 s later.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_MAPPED_WRITES_H
#define FLY_NODE_RUNTIME_KEEPER_MAPPED_WRITES_H

#include "node/platform/runtime/keeper/fs/volume_mounts.h"
#include "node/platform/runtime/keeper/oci/cgroup.h"

/* The latest change time of the files on `volumes` that the VM has mapped for writing; 0: there is
 * no such file. */
int64_t mapped_writes_latest_ns(const struct cgroup *cgroup, const struct volume_mounts *volumes);

#endif
