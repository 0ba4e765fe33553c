#include "node/platform/runtime/layer/volume/beneath.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"

enum { OPEN_DIRECTORIES_MAX = 16 };

int beneath_open_directory(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    tool_check(fd >= 0, path);
    return fd;
}

int beneath_open(int root, const char *path, int flags)
{
    struct open_how how = {.flags = (unsigned)(flags | O_CLOEXEC),
                           .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};

    return (int)syscall(SYS_openat2, root, path[0] != '\0' ? path : ".", &how, sizeof how);
}

bool beneath_inherit_owner(int directory, int entry_directory, const char *name)
{
    struct stat info;

    return fstat(directory, &info) == 0 &&
           fchownat(entry_directory, name, info.st_uid, info.st_gid, AT_SYMLINK_NOFOLLOW) == 0;
}

int beneath_make_directories(int root, const char *path)
{
    char name[NAME_MAX + 1];
    int at = beneath_open(root, "", O_RDONLY | O_DIRECTORY);

    while (at >= 0 && *path != '\0') {
        const size_t size = strcspn(path, "/");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, path);
        path += size + (path[size] == '/');
        const bool exists =
            mkdirat(at, name, 0755) == 0 ? beneath_inherit_owner(at, at, name) : errno == EEXIST;
        const int next = exists ? beneath_open(at, name, O_RDONLY | O_DIRECTORY) : -1;
        const int error = errno;
        (void)close(at);
        errno = error;
        at = next;
    }
    return at;
}

bool beneath_is_empty(int directory)
{
    DIR *list = fdopendir(beneath_open(directory, "", O_RDONLY | O_DIRECTORY));
    size_t count = 0;

    if (list == NULL) {
        tool_fail("cannot read a directory of the volume");
    }
    while (count <= 2 && readdir(list) != NULL) {
        count++;
    }
    (void)closedir(list);
    return count == 2; /* . and .. */
}

static int remove_entry(const char *path, const struct stat *info, int type, struct FTW *position)
{
    (void)info;
    (void)type;
    (void)position;
    return strcmp(path, ".") == 0 ? 0 : remove(path);
}

void beneath_remove_tree(const char *path)
{
    tool_check(nftw(path, remove_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS) == 0 ||
                   errno == ENOENT,
               "cannot remove temporary files");
}

void beneath_empty_directory(void)
{
    beneath_remove_tree(".");
}

void beneath_sync(void)
{
    const int here = beneath_open_directory(".");

    tool_check(syncfs(here) == 0, "cannot write to the volume");
    (void)close(here);
}
