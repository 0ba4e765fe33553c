#include "node/platform/runtime/keeper/fs/volume_image.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum {
    SUPERBLOCK_AT = 1024,
    SUPERBLOCK_SIZE = 1024,
    BLOCKS_LOW = 0x4,
    FREE_BLOCKS_LOW = 0xc,
    LOG_BLOCK_SIZE = 0x18,
    MOUNT_TIME = 0x2c,
    LABEL = 0x78,
    BLOCKS_HIGH = 0x150,
    FREE_BLOCKS_HIGH = 0x158,
    OVERHEAD_BLOCKS = 0x248,
    LOG_BLOCK_SIZE_MAX = 6,
};

static uint64_t load_halves(const uint8_t *super, size_t low, size_t high)
{
    return fly_load_u32(super + low) | (uint64_t)fly_load_u32(super + high) << 32;
}

int volume_image_uncover(int at, const char *directory)
{
    return open_tree(at, directory, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
}

bool volume_image_read(int at, const char *path, struct volume_image *out)
{
    uint8_t super[SUPERBLOCK_SIZE];
    const int fd = openat(at, path, O_RDONLY | O_CLOEXEC);

    *out = (struct volume_image){.used_bytes = 0};
    if (fd < 0) {
        return false;
    }
    const ssize_t size = pread(fd, super, sizeof super, SUPERBLOCK_AT);
    (void)close(fd);
    if (size != (ssize_t)sizeof super) {
        errno = EIO;
        return false;
    }
    const uint64_t blocks = load_halves(super, BLOCKS_LOW, BLOCKS_HIGH);
    const uint64_t unused = load_halves(super, FREE_BLOCKS_LOW, FREE_BLOCKS_HIGH) +
                            fly_load_u32(super + OVERHEAD_BLOCKS);
    const uint32_t shift = fly_load_u32(super + LOG_BLOCK_SIZE);
    if (blocks > unused && shift <= LOG_BLOCK_SIZE_MAX) {
        out->used_bytes = (blocks - unused) << (10 + shift);
    }
    out->never_mounted = fly_load_u32(super + MOUNT_TIME) == 0;
    out->thin = memcmp(super + LABEL, VOLUME_LABEL_THIN, sizeof VOLUME_LABEL_THIN) == 0;
    out->nested =
        out->thin || memcmp(super + LABEL, VOLUME_LABEL_NESTED, sizeof VOLUME_LABEL_NESTED) == 0;
    return true;
}
