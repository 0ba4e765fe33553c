/*
 * A fence keeps a VM from running a database server in a data directory, on a kernel that cannot
 * hold a starting server for the keeper's permission. Shell.
 *
 * The fence mounts a few entries of the directory on themselves, in the VM's mount namespace only.
 * The VM then cannot delete or replace them, which a second server must do to change the data. All
 * other files stay writable. The server of another VM can still replace such an entry, and the
 * kernel then removes the mount, so the caller must set the fence again.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_DATABASE_FENCE_H
#define FLY_NODE_RUNTIME_KEEPER_DATABASE_FENCE_H

#include <sys/types.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* Sets or removes the fence wherever the VM sees `directory`. `first` is the VM's process 1.
 * Returns 0 or an errno. */
int database_fence_set(const struct vm *vm, pid_t first, int directory, bool wanted);
/* Returns a descriptor that is readable when the directory has new entries, or -1. */
int database_fence_watch(int directory);
/* Reads that descriptor, and returns whether the fence covers one of the new entries. */
bool database_fence_is_outdated(int watch);

#endif
