#include "node/standby/tool/capture.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/standby/tool/hashes.h"
#include "node/standby/tool/keepers.h"
#include "node/standby/tool/snapshot.h"
#include "proto/base/id.h"

enum { BUFFER_SIZE = 1 << 20 };

/* Returns the index of the working directory's volume. */
static size_t open_group(struct group *g)
{
    static char state_dir[PATH_MAX];
    char directory[PATH_MAX];
    char path[PATH_MAX];
    char name[LAYOUT_NAME_SIZE] = "";
    const int marker = open("standby", O_RDONLY | O_CLOEXEC);

    require(marker >= 0 && read(marker, name, sizeof name - 1) > 0 && fly_name_ok(name) &&
                realpath("../../..", state_dir) != NULL && realpath(".", directory) != NULL,
            "find the volume's group");
    (void)close(marker);
    group_open(g, state_dir, name, false);
    for (size_t i = 0; g->copy->role == ROLE_PRIMARY && i < g->copy->n_volumes; i++) {
        if (strcmp(group_path(g, i, PLACE_LIVE, "", path), directory) == 0) {
            return i;
        }
    }
    fail("the volume is not the primary copy of its group");
}

static void copy_range(int target, uint64_t start, uint64_t end)
{
    static uint8_t buffer[BUFFER_SIZE];

    for (uint64_t at = start; at < end; at += sizeof buffer) {
        const size_t size = end - at < sizeof buffer ? end - at : sizeof buffer;
        snapshot_read(buffer, at, size);
        require_space(size);
        for (size_t done = 0; done < size; done += HASH_CHUNK) {
            const size_t part = size - done < HASH_CHUNK ? size - done : HASH_CHUNK;
            require(bytes_are_zero(buffer + done, part) ||
                        pwrite(target, buffer + done, part, (off_t)(at + done)) == (ssize_t)part,
                    "write the copy");
        }
    }
}

static uint64_t count_allocated(uint64_t size)
{
    uint64_t bytes = 0;

    for (uint64_t start = 0, end = 0; snapshot_next(SNAPSHOT_ALLOCATED, &start, &end, size);
         start = end) {
        bytes += end - start;
    }
    return bytes;
}

void capture_run(const char *device)
{
    static const Fly__V1__StandbyAnswer done = FLY__V1__STANDBY_ANSWER__INIT;
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];
    static struct group g;
    struct stat info;
    const int target = open("new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    require(target >= 0 && stat(device, &info) == 0, "create the copy");
    const size_t volume = open_group(&g);
    snapshot_inspect(&g, 0, volumes);
    const uint64_t size = volumes[volume].size;
    const int mount = keepers_open_mount(&g, info.st_rdev);
    require(mount >= 0 && syncfs(mount) == 0 && ioctl(mount, FIFREEZE, 0) == 0,
            "freeze the file system");
    snapshot_take(&g, volumes, 0, 0);
    require(ioctl(mount, FITHAW, 0) == 0, "thaw the file system");
    (void)close(mount);
    require(ftruncate(target, (off_t)size) == 0, "write the copy");
    snapshot_select(&g, volume);
    require_space(count_allocated(size)); /* before other volumes run out of space */
    snapshot_select(&g, volume);          /* which rewinds the map */
    for (uint64_t start = 0, end = 0; snapshot_next(SNAPSHOT_ALLOCATED, &start, &end, size);
         start = end) {
        copy_range(target, start, end);
    }
    snapshot_release();
    finish(&done);
}
