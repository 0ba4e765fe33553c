#include "node/platform/runtime/keeper/fs/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/disk.h"
#include "node/platform/runtime/keeper/fs/volume_image.h"

enum lock_byte {
    HOLDER, /* exclusive: the keeper of the VM that holds the volume */
    /* Shared: the loop device was attached by a keeper that takes these locks. A keeper from before
     * 0.13.0 takes none, so the next holder must wait until its device is gone. */
    COOPERATIVE,
};

static bool lock(int users, enum lock_byte byte)
{
    const struct flock range = {
        .l_type = byte == HOLDER ? F_WRLCK : F_RDLCK, .l_start = byte, .l_len = 1};

    return fcntl(users, F_OFD_SETLK, &range) == 0;
}

static bool is_cooperative(int users)
{
    struct flock range = {.l_type = F_WRLCK, .l_start = COOPERATIVE, .l_len = 1};

    return fcntl(users, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

/* Returns 0 or an errno; EAGAIN if the device has another image. A device keeps its image for as
 * long as it is open. */
static int mount_if_attached(const char *device, const struct stat *image, const char *target,
                             bool thin)
{
    struct loop_info64 info = {0};
    const int fd = open(device, O_RDONLY | O_CLOEXEC);
    int error = EAGAIN;

    if (fd < 0) {
        return error;
    }
    if (ioctl(fd, LOOP_GET_STATUS64, &info) == 0 && info.lo_device == image->st_dev &&
        info.lo_inode == image->st_ino) {
        error = disk_mount_device(device, target, thin) ? 0 : errno;
    }
    (void)close(fd);
    return error;
}

static bool mount_attached(const char *image, const char *target, bool thin)
{
    struct stat info;
    glob_t devices;
    int error = EAGAIN;

    if (stat(image, &info) != 0) {
        return false;
    }
    if (glob("/dev/loop[0-9]*", GLOB_NOSORT, NULL, &devices) == 0) {
        for (size_t i = 0; i < devices.gl_pathc && error == EAGAIN; i++) {
            error = mount_if_attached(devices.gl_pathv[i], &info, target, thin);
        }
        globfree(&devices);
    }
    errno = error;
    return error == 0;
}

static bool mount_locked(int users, const char *image, const char *target, bool shared)
{
    struct volume_image kind;
    char path[PATH_MAX];

    if ((!shared && !lock(users, HOLDER)) || !volume_image_read(AT_FDCWD, image, &kind)) {
        return false;
    }
    if (disk_mount(image, target, kind.thin)) {
        (void)snprintf(path, sizeof path, "%s/lost+found", target);
        (void)rmdir(path); /* programs expect a new volume to be empty */
        return lock(users, COOPERATIVE);
    }
    if (errno != EAGAIN) {
        return false;
    }
    if (is_cooperative(users)) {
        return lock(users, COOPERATIVE) && mount_attached(image, target, kind.thin);
    }
    errno = EAGAIN;
    return shared && mount_attached(image, target, kind.thin);
}

const char *volume_beside(const char *image, const char *name, char out[static PATH_MAX])
{
    const char *slash = strrchr(image, '/');

    (void)snprintf(out, PATH_MAX, "%.*s%s", slash != NULL ? (int)(slash + 1 - image) : 0, image,
                   name);
    return out;
}

int volume_mount(const char *image, const char *target, bool shared)
{
    char path[PATH_MAX];

    if (access(volume_beside(image, VOLUME_RESTORING, path), F_OK) == 0) {
        errno = EAGAIN;
        return -1;
    }
    (void)snprintf(path, sizeof path, "%s.users", image);
    const int users = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (users < 0) {
        return -1;
    }
    /* volumes.sh takes this lock while it has a loop device of its own. That device does not hold
     * the image's lock, so a VM that joined it would not keep a second device away. */
    if (flock(users, LOCK_SH | LOCK_NB) == 0 && mount_locked(users, image, target, shared)) {
        (void)flock(users, LOCK_UN);
        return users;
    }
    const int error = errno;
    (void)close(users);
    errno = error;
    return -1;
}

void volume_write_usage(int users, uint64_t used_bytes)
{
    uint64_t before = 0;

    if (pread(users, &before, sizeof before, 0) != (ssize_t)sizeof before || before != used_bytes) {
        (void)!pwrite(users, &used_bytes, sizeof used_bytes, 0);
    }
}

bool volume_read_usage(int at, const char *image, uint64_t *used_bytes)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s.users", image);
    const int users = openat(at, path, O_RDONLY | O_CLOEXEC);
    if (users < 0) {
        return false;
    }
    const bool ok = is_cooperative(users) &&
                    pread(users, used_bytes, sizeof *used_bytes, 0) == (ssize_t)sizeof *used_bytes;
    (void)close(users);
    return ok;
}
