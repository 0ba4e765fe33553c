/*
 * visit - runs a program on what a VM has written to its own disk. Shell.
 *
 * The program starts in the keeper's directory, with the disk at `data`. It gets more arguments:
 * the host's ID of the VM's user 0; the disk's layout, which is "image" (root.h), "shared"
 * (app_share.h) or "plain"; and any number of these facts:
 *
 *   layer=PATH        on the host: a layer of the image, or the app's directory
 *   merged=PATH       on the host, and only without a running keeper: VIEWS_MERGED (views.h)
 *   released=PATH     the same for VIEWS_RELEASED
 *   root=PATH         in the VM: a directory that is known to be the app's root
 *   link=PATH         in the VM: a file that is linked into a volume
 *   mount=PATH        in the VM: a volume or a mounted file
 *   linked=PATH       in the VM: a file that the running keeper copies into a volume
 *   disposable=PATH   as in fly.v1.Workload
 *   kept=PATH         a line of VOLUME_KEPT (volume.h)
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VISIT_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VISIT_H

#include <sys/types.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* Call it in the keeper's directory. `keeper` is the running keeper, whose mount the program then
 * uses; 0: none runs. Returns only after a failure, with errno; EAGAIN: the disk is still in use.
 */
void visit_disk(const struct vm *vm, pid_t keeper, char *const *argv);

#endif
