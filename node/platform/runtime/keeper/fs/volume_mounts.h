/*
 * volume_mounts - a VM's volumes and file mounts: the entries of "volumes" in vm.json. Shell.
 *
 *   {"source": an image or a directory, "path": in the VM, "read_only", "shared", "subpath"}
 *   a volume may have "fill": true, and "seed": a directory of the project
 *   a file mount has "project": true, and for a private copy "mode", "uid" and "gid"
 *
 * Each image is mounted once, volume_setup.h brings files into it, and then each entry appears at
 * VOLUME_MOUNT with the VM's user IDs. All functions run in the keeper's directory.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_MOUNTS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_MOUNTS_H

#include "node/platform/runtime/keeper/base/life.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/fs/thin.h"
#include "node/platform/runtime/keeper/fs/volume_probe.h"
#include "node/platform/runtime/keeper/fs/volume_setup.h"

/* Below `bundle`, by the entry's index. */
#define VOLUME_MOUNT "mounts/volume-%zu"
/* The root of an image's file system, by its index in `list`. */
#define VOLUME_DISK "bundle/mounts/disk-%zu"

struct mounted_volume {
    struct volume_mounts *mounts;
    const char *image;
    const char *path; /* of its first entry, for messages */
    int lock;         /* from volume_mount */
    bool nested;
    bool is_thin;
    bool is_new;
    bool told_full;
    bool told_failed;
    bool lost_writes;   /* the volume is still writable */
    struct thin thin;   /* of any volume, since it also counts errors */
    bool was_read_only; /* already when this keeper mounted it */
    bool has_unchecked_warning;
    struct volume_probe probe;
};

struct volume_mounts {
    struct loop *loop;
    const struct life *life;
    struct volume_setup setup;
    struct mounted_volume *list;
    size_t count;
    size_t bound;         /* the entries before it are at VOLUME_MOUNT */
    bool tried_subpath;   /* of the next entry */
    bool awaits_writable; /* a volume was read-only at the last attempt to attach it */
    struct child writer;  /* creates a subpath, or sets an owner */
    struct loop_timer check;
    /* At each check while a volume is read-only or has lost writes. It may release the mounts. The
     * caller sets it. */
    void (*failed)(struct volume_mounts *m);
};

void volume_mounts_init(struct volume_mounts *m, struct loop *loop, struct fly_list *children,
                        struct output *output, const struct life *life);
/* Mounts the images. ABORTED: one is still in use, is not exported yet, or is read-only until the
 * other VMs have let go of it. */
enum fly_status volume_mounts_attach(struct volume_mounts *m, const struct vm *vm,
                                     struct fly_error *error);
/* Limits thin volumes and publishes usage, from now until the program has ended. Looks for
 * read-only volumes for as long as they are mounted. */
void volume_mounts_watch(struct volume_mounts *m);
struct volume_place volume_mounts_place(const struct volume_mounts *m, const json_t *entry);
/* `image_root` is the image's mounted root, or -1; `ids` is from idmap_open. ABORTED: files are
 * being copied, so call it again. */
enum fly_status volume_mounts_expose(struct volume_mounts *m, const struct vm *vm, int image_root,
                                     int ids, struct fly_error *error);
/* The path in the VM of a volume that an I/O error has made read-only; NULL: there is none. */
const char *volume_mounts_find_failed(const struct volume_mounts *m);
/* Whether a volume is read-only, or has lost writes. */
bool volume_mounts_need_remount(const struct volume_mounts *m);
/* Before the caller unmounts them: unmounting flushes nothing while another VM has the volume. */
void volume_mounts_flush(struct volume_mounts *m);
/* After that: lets the next VM have them. */
void volume_mounts_release(struct volume_mounts *m);

#endif
