#include "node/platform/runtime/keeper/database_fence.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/start_script.h"

enum { PATH_SIZE = 64, EVENTS_SIZE = 4096 };

/* PostgreSQL replaces its lock file before any other write. Redis replaces its snapshot, and
 * appends to the other two. */
static const struct fenced_entry {
    const char *name;
    uint64_t attributes;
} entries[] = {
    {"postmaster.pid", 0},
    {"dump.rdb", 0},
    {"appendonly.aof", MOUNT_ATTR_RDONLY},
    {"appendonlydir", MOUNT_ATTR_RDONLY},
};

/* --- a child process in the VM's mount namespace, whose exit closes its descriptors --- */

static bool mount_on_itself(const struct fenced_entry *entry)
{
    struct mount_attr change = {.attr_set = entry->attributes};
    const int file = open(entry->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    const int tree = file >= 0 ? open_tree(file, "", OPEN_TREE_CLONE | AT_EMPTY_PATH) : -1;

    return tree >= 0 && mount_setattr(tree, "", AT_EMPTY_PATH, &change, sizeof change) == 0 &&
           move_mount(tree, "", file, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) == 0;
}

/* The working directory is the VM's view of `directory`. A user's own mount shows another file
 * there, and stays. False: errno. */
static bool set_entry(int directory, const struct fenced_entry *entry, bool wanted)
{
    struct statx seen;
    struct stat real;

    if (fstatat(directory, entry->name, &real, AT_SYMLINK_NOFOLLOW) != 0 ||
        statx(AT_FDCWD, entry->name, AT_SYMLINK_NOFOLLOW, STATX_INO, &seen) != 0) {
        return false;
    }
    if (seen.stx_ino != real.st_ino ||
        ((seen.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0) == wanted) {
        return true;
    }
    return wanted ? mount_on_itself(entry)
                  : umount2(entry->name, MNT_DETACH | UMOUNT_NOFOLLOW) == 0;
}

/* A file handle finds the directory at any depth of the mount at `path`. False: errno. */
static bool set_in_mount(const char *path, int directory, bool wanted)
{
    union {
        struct file_handle handle;
        char bytes[sizeof(struct file_handle) + MAX_HANDLE_SZ];
    } id = {.handle.handle_bytes = MAX_HANDLE_SZ};
    struct stat mounted;
    struct stat data;
    int mount_id = 0;

    if (chdir(path) != 0 || stat(".", &mounted) != 0 || fstat(directory, &data) != 0 ||
        mounted.st_dev != data.st_dev) {
        return true;
    }
    const int view = name_to_handle_at(directory, "", &id.handle, &mount_id, AT_EMPTY_PATH) == 0
                         ? open_by_handle_at(AT_FDCWD, &id.handle, O_PATH | O_DIRECTORY)
                         : -1;
    bool ok = view >= 0 && fchdir(view) == 0;
    for (size_t i = 0; ok && i < FLY_ARRAY_COUNT(entries); i++) {
        ok = set_entry(directory, &entries[i], wanted) || errno == ENOENT;
    }
    return ok;
}

/* A volume below /app also appears in the start script's copy of /app. False: errno. */
static bool set_in_vm(const struct vm *vm, pid_t first, int directory, bool wanted)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "/proc/%d/ns/mnt", (int)first);
    const int mounts = open(path, O_RDONLY | O_CLOEXEC);
    if (mounts < 0) {
        return errno == ENOENT; /* the VM has ended */
    }
    bool ok = setns(mounts, CLONE_NEWNS) == 0;
    for (size_t i = 0; ok && i < json_array_size(vm->volumes); i++) {
        const char *target =
            json_string_value(json_object_get(json_array_get(vm->volumes, i), "path"));
        (void)snprintf(path, sizeof path, START_SCRIPT_HOME "%s", target);
        ok = set_in_mount(target, directory, wanted) && set_in_mount(path, directory, wanted);
    }
    return ok;
}

/* --- the keeper --- */

int database_fence_set(const struct vm *vm, pid_t first, int directory, bool wanted)
{
    const pid_t child = fork();
    int status = 0;

    if (child == 0) {
        _exit(set_in_vm(vm, first, directory, wanted) ? 0 : errno);
    }
    if (child < 0 || TEMP_FAILURE_RETRY(waitpid(child, &status, 0)) != child) {
        return errno;
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
}

int database_fence_watch(int directory)
{
    char path[PATH_SIZE];
    const int watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", directory);
    if (watch >= 0 && inotify_add_watch(watch, path, IN_CREATE | IN_MOVED_TO) < 0) {
        (void)close(watch);
        return -1;
    }
    return watch;
}

bool database_fence_is_outdated(int watch)
{
    char bytes[EVENTS_SIZE];
    const ssize_t size = read(watch, bytes, sizeof bytes);
    struct inotify_event event = {.len = 0};

    for (ssize_t at = 0; at < size; at += (ssize_t)(sizeof event + event.len)) {
        memcpy(&event, bytes + at, sizeof event);
        for (size_t i = 0; i < FLY_ARRAY_COUNT(entries); i++) {
            /* An overflow of the queue has no name. */
            if (event.len == 0 || strcmp(bytes + at + sizeof event, entries[i].name) == 0) {
                return true;
            }
        }
    }
    return false;
}
