/*
 * disk - a VM's /data, which has the size that it was promised and never more: a file system in the
 * file `disk` of the keeper's folder, mounted at `data`. With an image, all that the VM writes is
 * there (root.h). Shell.
 *
 * The file is sparse, and grows only while the host has spare space (thin.h). Only the keeper and
 * its VM see the mount: when the last of them has ended, whoever killed it, the kernel unmounts it
 * and frees the loop device.
 *
 * Where that cannot be done, and where `data` has files already, /data is that folder, unlimited.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_DISK_H
#define FLY_NODE_RUNTIME_KEEPER_FS_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/child.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/fs/thin.h"

enum { DISK_WORDS_SIZE = 240 };

struct disk {
    struct loop *loop;
    struct fly_list *children;
    const struct vm *vm;
    /* `data` is there. `words`: why its size is not limited, and the line that mends it; or NULL */
    void (*opened)(struct disk *disk, const char *words);
    /* It will not be there; `words` say why. */
    void (*refused)(struct disk *disk, const char *words);
    /* Called after each check that finds the program unable to write. `restart`: the disk is
     * read-only after an I/O error, and a new mount would now repair it. */
    void (*blocked)(struct disk *disk, bool restart);

    struct child make;       /* mke2fs */
    int image;               /* what it makes, in memory: it waits for no disk */
    struct loop_timer again; /* the last user of the disk is still ending */
    uint32_t tries;          /* to mount it */
    struct thin thin;
    struct loop_timer check; /* renews the allowance */
    bool awaited;            /* `opened` or `refused` is due */
    bool mounted;
    bool unlimited;
    char words[DISK_WORDS_SIZE]; /* of `opened` or `refused` */
};

/* Begins to bring it, so that disk_open need not wait long. What stands before `make` is set, and
 * the rest zero. The keeper has a mount namespace of its own. */
void disk_init(struct disk *disk);
/* `opened` or `refused` follows, perhaps at once. One that is open already is fine. */
void disk_open(struct disk *disk);
/* The same once more, a little later: a volume of the VM is still in use. */
void disk_open_again(struct disk *disk);
/* What disk_open promised will not follow. False: nothing was due. */
bool disk_forget(struct disk *disk);
/* The program is about to run: the disk's growth is limited until disk_rest. */
void disk_watch(struct disk *disk);
/* The program has ended. */
void disk_rest(struct disk *disk);
/* Unmounts a disk that is read-only after an I/O error. If it returns true, the caller must unmount
 * all that uses the disk; disk_open then mounts it again, which replays its journal. */
bool disk_close_failed(struct disk *disk);

/* Copies a file system that mke2fs has made in memory into a new file. False: errno. */
bool disk_store(int image, const char *name, uint64_t size);
/* Mounts the ext4 file system of a file, for as long as anybody in this mount namespace uses it.
 * False: errno; EAGAIN, EBUSY: somebody still has it. */
bool disk_mount(const char *file, const char *target, bool thin);
/* The kernel still replays the journal. */
bool disk_mount_read_only(const char *file, const char *target);
/* As disk_mount, for a loop device that is already attached. */
bool disk_mount_device(const char *device, const char *target, bool thin);

struct disk_use {
    uint64_t used_bytes;
    bool full;
    bool host_full; /* is the reason for `full` */
};
/* False: it is a folder of the host, of which nothing is known. */
bool disk_use(const struct disk *disk, struct disk_use *out);

#endif
