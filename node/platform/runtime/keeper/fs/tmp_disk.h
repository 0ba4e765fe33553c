/*
 * tmp_disk - gives a VM without an image a /tmp that does not count as its memory.
 *
 * Web frameworks write large uploads there. The directory is a thin disk of its own, so it and
 * /data cannot take each other's space. If the host cannot provide that disk, the directory is in
 * memory, because a program must be able to start on a full host. The functions run in the keeper's
 * directory, and do nothing unless the VM has `tmp_on_disk`.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_TMP_DISK_H
#define FLY_NODE_RUNTIME_KEEPER_FS_TMP_DISK_H

#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/thin.h"
#include "node/platform/runtime/keeper/log/output.h"

#define TMP_DISK_IMAGE "tmp-disk"
#define TMP_DISK_MOUNT "tmp"

/* The caller sets the first five members, and leaves the others zero. */
struct tmp_disk {
    struct loop *loop;
    struct fly_list *children;
    struct output *output;
    const struct vm *vm;
    /* Called while the disk is read-only after a write error, if a restart would replace it. */
    void (*failed)(struct tmp_disk *tmp);

    bool has_disk; /* the image is mounted */
    struct thin thin;
    struct loop_timer check; /* renews the allowance */
};

/* Provides an empty TMP_DISK_MOUNT for the next start. */
enum fly_status tmp_disk_open(struct tmp_disk *tmp, struct fly_error *error);
/* Limits the disk's growth while the program runs. */
void tmp_disk_watch(struct tmp_disk *tmp);
/* Deletes the files of a program that has ended, which returns their space to the host. */
void tmp_disk_clear(struct tmp_disk *tmp);
/* Unmounts the directory, and deletes its image. */
void tmp_disk_close(struct tmp_disk *tmp);

#endif
