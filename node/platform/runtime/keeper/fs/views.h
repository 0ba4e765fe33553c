/* views - mounts the files of a VM that has ended, read-only and as its program saw them. Shell. */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VIEWS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VIEWS_H

#include "node/platform/runtime/keeper/base/vm.h"

#define VIEWS_MERGED "bundle/mounts/merged"
#define VIEWS_RELEASED "bundle/mounts/released" /* without what the VM has changed */

/* In the keeper's directory and a private mount namespace, with the VM's disk at `data`. Each view
 * is the image's root, or the app's directory. False: the VM has no overlay, or a mount has failed.
 */
bool views_mount(const struct vm *vm);

#endif
