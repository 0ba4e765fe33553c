/*
 * root - what a VM sees of its host's folders, where that is more than a bind mount: the file
 * system of its image, and its volumes. Shell.
 *
 * Layers and volumes have their users' numbers as an image has them, 0 to 65535, so that all VMs of
 * a host can share them. Mounts of the VM's own map these to its ids. overlayfs joins the layers,
 * and puts what the VM writes on its disk: it stays until the VM is destroyed.
 *
 * A volume is a folder, or a file with a file system, which volume_mounts.h mounts.
 *
 * Everything is mounted below `bundle/mounts`, where only the keeper and its VM see it: it goes
 * with the last of them. Sources: mount_setattr(2), Documentation/filesystems/overlayfs.rst.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_ROOT_H
#define FLY_NODE_RUNTIME_KEEPER_FS_ROOT_H

#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/link_saver.h"
#include "node/platform/runtime/keeper/fs/volume_loan.h"
#include "node/platform/runtime/keeper/fs/volume_mounts.h"
#include "proto/base/status.h"

/* Below `bundle`. */
#define ROOT_FOLDER "mounts/root"
#define ROOT_VOLUME VOLUME_MOUNT

/* Zero at first, and then volume_mounts_init. */
struct root {
    struct volume_mounts volumes;
    struct link_saver saver;
    struct volume_loan loan;
    bool exposed; /* the VM can have them */
};

/* What is mounted from now on goes with the keeper and its VM. False: errno. */
bool root_isolate(void);
/* In the keeper's folder, when `data` is there (disk.h). Call it before each start: it mounts the
 * image, the volumes and the app's directory (app_share.h), unless they are mounted. The error says
 * what is missing. ABORTED: a volume is still in use, or is being filled. */
enum fly_status root_open(struct root *root, const struct vm *vm, struct fly_error *error);
/* When the program has ended. False: `saver.finished` follows. */
bool root_finish(struct root *root, struct life_end end);
/* Flushes and unmounts the volumes, and then lets the next VM have them. */
void root_close(struct root *root);

#endif
