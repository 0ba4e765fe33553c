/*
 * visit - runs a program on what a VM has written to its own disk. Shell.
 *
 * The program starts in the keeper's directory, with the disk at `data`. It gets two more
 * arguments: the host's ID of the VM's user 0, and the disk's layout, which is "image" (root.h),
 * "shared" (app_share.h) or "plain".
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VISIT_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VISIT_H

#include <sys/types.h>

#include "node/runtime/keeper/base/vm.h"

/* Call it in the keeper's directory. `keeper` is the running keeper, whose mount the program then
 * uses; 0: none runs. Returns only after a failure, with errno; EAGAIN: the disk is still in use.
 */
void visit_disk(const struct vm *vm, pid_t keeper, char *const *argv);

#endif
