/*
 * upper - where overlayfs puts what a VM writes: the highest layer of its image.
 *
 * A layer may have files in a folder that only lower layers describe, and overlayfs goes by the
 * highest folder alone. So such folders begin in the VM's own layer, as they should be. The same
 * helps where a layer hides files that no lower one has, and which overlayfs would list.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_UPPER_H
#define FLY_NODE_RUNTIME_KEEPER_FS_UPPER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* A layer as it is mounted for the VM, by its place in vm.json. */
#define UPPER_LAYER "bundle/mounts/%zu"

/* Makes data/upper and data/work, once in the VM's life, when the layers are mounted. False: its
 * errno. */
bool upper_make(const struct vm *vm);

/* Mounting overlayfs creates a few temporary files, and the VM may have used all inodes of its
 * disk. So the keeper holds spare files, which it removes before a mount and creates again
 * afterwards. */
void upper_keep_spare(bool keep);

/* What flylayer said of a layer's folders; NULL: nothing. The caller closes it. */
FILE *upper_folders(const struct vm *vm, size_t layer);
/* Whether a layer has files in that folder, and does not describe it. */
bool upper_is_bare(size_t layer, const char *path);

#endif
