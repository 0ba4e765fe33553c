#include "node/platform/runtime/standby/layout.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/disk_space.h"
#include "proto/base/id.h"
#include "proto/model/cluster_version.h"
#include "proto/model/mounts.h"

enum { STATE_MAX = 32768 };

const char *layout_name(const char *prefix, uint64_t id, char out[static LAYOUT_NAME_SIZE])
{
    (void)snprintf(out, LAYOUT_NAME_SIZE, "%s%016" PRIx64, prefix, id);
    return out;
}

bool layout_names_ok(const Fly__V1__StandbyCopy *copy)
{
    for (size_t i = 0; i < copy->n_volumes; i++) {
        if (!volume_name_ok(copy->volumes[i])) {
            return false;
        }
    }
    return copy->id != 0 && copy->n_volumes > 0 && copy->n_volumes <= STANDBY_VOLUMES_MAX &&
           fly_name_ok(copy->owner) && fly_name_ok(copy->app);
}

Fly__V1__StandbyCopy *layout_read(int dir)
{
    uint8_t bytes[STATE_MAX];
    const int fd = openat(dir, "state", O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return NULL;
    }
    const ssize_t size = read(fd, bytes, sizeof bytes);
    (void)close(fd);
    Fly__V1__StandbyCopy *copy =
        size > 0 ? fly__v1__standby_copy__unpack(NULL, (size_t)size, bytes) : NULL;
    if (copy == NULL || !layout_names_ok(copy)) {
        layout_free(copy);
        errno = EBADMSG;
        return NULL;
    }
    return copy;
}

void layout_free(Fly__V1__StandbyCopy *copy)
{
    if (copy != NULL) {
        fly__v1__standby_copy__free_unpacked(copy, NULL);
    }
}

void layout_remove(int dir, const char *prefix)
{
    const int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;

    if (list == NULL) {
        if (fd >= 0) {
            (void)close(fd);
        }
        return;
    }
    for (const struct dirent *entry = readdir(list); entry != NULL; entry = readdir(list)) {
        if (strncmp(entry->d_name, prefix, strlen(prefix)) == 0) {
            (void)unlinkat(dir, entry->d_name, 0);
        }
    }
    (void)closedir(list);
}

/* Without a reader, opening the FIFO fails. */
static int open_lease(int dir)
{
    return openat(dir, "lease", O_WRONLY | O_NONBLOCK | O_CLOEXEC);
}

uint64_t layout_spare_bytes(int dir)
{
    struct statvfs fs;

    if ((dir == AT_FDCWD ? statvfs(".", &fs) : fstatvfs(dir, &fs)) != 0) {
        return 0;
    }
    const uint64_t free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    const uint64_t kept =
        disk_space_reserve((uint64_t)fs.f_blocks * fs.f_frsize) + DISK_SPACE_RESERVE_MIN;
    return free_bytes > kept ? free_bytes - kept : 0;
}

/* A symbolic link needs no free block on the disk. */
void layout_record_release(const char *lock)
{
    char name[LAYOUT_NAME_SIZE];
    char text[LAYOUT_NAME_SIZE];

    (void)snprintf(name, sizeof name, "%s-release", lock);
    (void)snprintf(text, sizeof text, "%d " FLY_VERSION, (int)getpid());
    (void)unlink(name);
    (void)!symlink(text, name);
}

uint32_t layout_release_of(int dir, const char *lock, pid_t pid)
{
    char name[LAYOUT_NAME_SIZE];
    char text[LAYOUT_NAME_SIZE] = "";
    char *release = NULL;

    (void)snprintf(name, sizeof name, "%s-release", lock);
    return readlinkat(dir, name, text, sizeof text - 1) > 0 && strtol(text, &release, 10) == pid &&
                   *release == ' '
               ? software_parse(release + 1)
               : 0;
}

bool layout_is_tracked(int dir)
{
    const int fd = open_lease(dir);

    return fd >= 0 && close(fd) == 0;
}

bool layout_set_lease(int dir, int64_t until_ms)
{
    const int fd = open_lease(dir);

    if (fd < 0) {
        return false;
    }
    const bool sent = write(fd, &until_ms, sizeof until_ms) == (ssize_t)sizeof until_ms;
    (void)close(fd);
    return sent;
}
