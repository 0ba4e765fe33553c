/* snapshot - puts an image of a volume into the host's trash. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/bytes.h"
#include "proto/base/clock.h"

#define UNFINISHED "image"

enum { STAT_BLOCK_BYTES = 512 };

static int open_trash(void)
{
    (void)mkdir("../../" TRASH_DIRECTORY, 0700);
    const int trash = trash_open(AT_FDCWD, "../../" TRASH_DIRECTORY);
    tool_check(trash >= 0, "cannot open the trash");
    return trash;
}

void volume_make_room(char **arguments)
{
    if (!tool_make_room(open_trash(), strtoull(arguments[0], NULL, 10))) {
        tool_fail("the host has too little free disk space");
    }
}

/* False: errno. */
static bool link_image(int trash, const char *id, int image, const char *file)
{
    char path[TRASH_PATH_SIZE];

    if (fsync(image) != 0 || mkdirat(trash, trash_path(id, UNFINISHED, path), 0700) != 0) {
        return false;
    }
    const int directory = trash_open(trash, path);
    const bool linked = directory >= 0 && linkat(AT_FDCWD, file, directory, TRASH_DISK, 0) == 0;
    if (linked && fsync(directory) == 0 && trash_commit(trash, id, UNFINISHED)) {
        return true;
    }
    const int error = errno;
    (void)unlinkat(directory, TRASH_DISK, 0);
    errno = error;
    return false;
}

void volume_trash(char **arguments)
{
    struct trash_entry entry = {.deleted_ms = fly_clock_wall_ms()};
    const int trash = open_trash();
    const int image = open(arguments[0], O_RDONLY | O_CLOEXEC);
    char here[PATH_MAX] = "";
    struct trash_entry earlier;
    struct stat info = {0};

    tool_check(image >= 0 && fstat(image, &info) == 0 && getcwd(here, sizeof here) != NULL,
               "cannot read the volume");
    entry.bytes = (uint64_t)info.st_blocks * STAT_BLOCK_BYTES;
    (void)fly_copy_string(entry.name, sizeof entry.name, basename(here));
    (void)fly_copy_string(entry.owner, sizeof entry.owner, basename(dirname(here)));
    (void)fly_copy_string(entry.kind, sizeof entry.kind, arguments[1]);
    (void)snprintf(entry.detail, sizeof entry.detail, "%s", arguments[2]);
    if (!trash_read(trash, arguments[3], &earlier) || earlier.state == TRASH_PENDING) {
        (void)fly_copy_string(entry.id, sizeof entry.id, arguments[3]);
    }
    if (entry.id[0] != '\0') { /* what an interrupted run has left */
        trash_discard(trash, entry.id);
    }
    tool_check(trash_begin(trash, &entry), "cannot write to the trash");
    if (!link_image(trash, entry.id, image, arguments[0])) {
        const int error = errno;
        trash_discard(trash, entry.id);
        errno = error;
        tool_check(false, "cannot write to the trash");
    }
}
