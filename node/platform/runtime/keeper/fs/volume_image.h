/*
 * volume_image - what the ext4 superblock says about a volume's image. Shell.
 *
 * The label names the layout, so it travels with every copy of the image:
 *
 *   none         the root of the file system is the volume, and all blocks are allocated
 *   fly-nested   the directory `data` is the volume, so VMs see neither lost+found nor the state of
 *                a fill or a merge
 *   fly-thin     nested, and the image is sparse (thin.h)
 *
 * Source: Documentation/filesystems/ext4/super.rst.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_IMAGE_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_IMAGE_H

#include <stdbool.h>
#include <stdint.h>

#define VOLUME_LABEL_NESTED "fly-nested"
#define VOLUME_LABEL_THIN "fly-thin"

struct volume_image {
    bool nested;
    bool thin;
    bool never_mounted;
    uint64_t used_bytes; /* as of the last unmount or freeze */
};

/* `path` is relative to the directory `at`. False: errno, and *out is all zero. */
bool volume_image_read(int at, const char *path, struct volume_image *out);
/* Opens a volume's directory, as with O_PATH, without the FUSE mount that covers the image of a
 * volume with a standby. That mount may block, and may not know the image's blocks. -1: errno. */
int volume_image_uncover(int at, const char *directory);

#endif
