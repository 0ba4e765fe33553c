#include "node/platform/runtime/standby/ballast.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/layout.h"

enum { SPARE_BYTES_MIN = 8 * BALLAST_BYTES };

static int open_ballast(const char *state_dir, int flags)
{
    char path[PATH_MAX + sizeof "/" BALLAST_FILE];

    (void)snprintf(path, sizeof path, "%s/" BALLAST_FILE, state_dir);
    return open(path, O_WRONLY | O_CLOEXEC | flags, 0600);
}

void ballast_fill(const char *state_dir)
{
    struct stat info;
    const int fd = open_ballast(state_dir, O_CREAT);

    if (fd < 0) {
        return;
    }
    if (fstat(fd, &info) == 0 && info.st_size < BALLAST_BYTES &&
        layout_spare_bytes(fd) >= SPARE_BYTES_MIN) {
        (void)fallocate(fd, 0, 0, BALLAST_BYTES);
    }
    (void)close(fd);
}

bool ballast_drop(const char *state_dir)
{
    struct stat info;
    const int error = errno;
    const int fd = open_ballast(state_dir, 0);
    /* A file system hands out freed blocks only after its journal has recorded them. */
    const bool dropped = fd >= 0 && fstat(fd, &info) == 0 && info.st_size >= BALLAST_SLICE_BYTES &&
                         ftruncate(fd, info.st_size - BALLAST_SLICE_BYTES) == 0 && fsync(fd) == 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = error;
    return dropped;
}

/* Only an allocation tells whether root has room: statvfs also counts blocks that nobody gets. */
static bool has_room(const char *state_dir)
{
    const int fd = open(state_dir, O_WRONLY | O_TMPFILE | O_CLOEXEC, 0600);
    const bool room =
        (fd >= 0 && fallocate(fd, 0, 0, BALLAST_SLICE_BYTES / 2) == 0) || errno != ENOSPC;

    if (fd >= 0) {
        (void)close(fd);
    }
    return room;
}

void ballast_make_room(const char *state_dir)
{
    if (!has_room(state_dir)) {
        (void)ballast_drop(state_dir);
    }
}
