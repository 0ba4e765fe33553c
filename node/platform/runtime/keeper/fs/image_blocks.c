#include "node/platform/runtime/keeper/fs/image_blocks.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/volume_image.h"

static int read_flags(int fd)
{
    int flags = 0;

    return ioctl(fd, FS_IOC_GETFLAGS, &flags) == 0 ? flags : 0;
}

static bool is_in_place(int fd)
{
    return (read_flags(fd) & FS_NOCOW_FL) != 0;
}

static void write_flags(int fd, int flags)
{
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags);
}

/* btrfs refuses the flag while the file has a compression flag, which it may have inherited. */
void image_overwrite_in_place(int fd)
{
    const int before = read_flags(fd);
    const int plain = before & ~(FS_COMPR_FL | FS_NOCOMP_FL);

    if (plain != before) {
        write_flags(fd, plain);
    }
    write_flags(fd, plain | FS_NOCOW_FL);
}

bool image_may_be_cloned(int at, const char *path)
{
    struct volume_image image;
    const int fd = openat(at, path, O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    const bool in_place = is_in_place(fd);
    (void)close(fd);
    return !in_place || (volume_image_read(at, path, &image) && image.thin);
}

/* The mount option nodatasum allows clones between files with different flags. */
bool image_clone(int from, int to)
{
    if (ioctl(to, FICLONE, from) == 0) {
        return true;
    }
    if (is_in_place(from)) {
        image_overwrite_in_place(to);
    } else if (is_in_place(to)) {
        write_flags(to, read_flags(to) & ~FS_NOCOW_FL);
    }
    return ioctl(to, FICLONE, from) == 0;
}
