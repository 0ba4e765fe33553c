/*
 * image_blocks - how the host's file system stores the blocks of a disk image. Shell.
 *
 * btrfs writes each change to a new place, and keeps an old extent until all of it is replaced, so
 * an image can take far more than its size. With FS_NOCOW_FL, btrfs overwrites the blocks that no
 * clone shares. Only an empty file can get or lose that flag. Source: chattr(1), btrfs(5).
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_IMAGE_BLOCKS_H
#define FLY_NODE_RUNTIME_KEEPER_FS_IMAGE_BLOCKS_H

#include <stdbool.h>
#include <stdint.h>

/* A record in the output of `flylayer volume measure`. */
struct image_usage {
    uint64_t inode;
    uint64_t bytes; /* of all extents that the image refers to, with their replaced parts */
};

/* Sets the flag on an empty file, or on a directory for its new files. Only btrfs has it. */
void image_overwrite_in_place(int fd);
/* False for a reserved volume with the flag: a clone would share its reserved blocks, and each
 * write would then need new ones. `path` is relative to the directory `at`. */
bool image_may_be_cloned(int at, const char *path);
/* FICLONE into the empty file `to`, which takes the flag of `from` if necessary. False: errno. */
bool image_clone(int from, int to);

#endif
