#include "node/platform/runtime/keeper/fs/app_mounts.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/start_script.h"

#define MARKER "private-home"
#define SOURCE "bundle/" APP_MOUNTS_SOURCE
#define POINTS "bundle/mounts/points"
#define HOME_ON_DISK "." START_SCRIPT_HOME

static const char *volume_path(const struct vm *vm, size_t index)
{
    return json_string_value(json_object_get(json_array_get(vm->volumes, index), "path"));
}

bool app_mounts_choose(const struct vm *vm, bool *private_home)
{
    bool old_layout = access("data", F_OK) == 0 && access(MARKER, F_OK) != 0;

    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        /* such a VM could not start in the old layout */
        old_layout = old_layout && !start_script_path_below(volume_path(vm, i), START_SCRIPT_HOME);
    }
    *private_home = !old_layout && vm->layers == NULL && vm->folder != NULL &&
                    json_array_size(vm->volumes) > 0 &&
                    start_script_is(json_string_value(json_array_get(vm->command, 2)));
    return !*private_home || mknod(MARKER, S_IFREG | 0600, 0) == 0 || errno == EEXIST;
}

static bool bind_new(const char *source, const char *target)
{
    return mkdir(target, 0755) == 0 && mount(source, target, NULL, MS_BIND, NULL) == 0;
}

/* Creates `inner` in POINTS, and sets *missing if the source lacks it. False: errno. */
static bool add_mount_point(const char *inner, bool *missing)
{
    char path[PATH_MAX];
    struct stat info;

    for (size_t end = 1; inner[end - 1] != '\0'; end++) {
        if (inner[end] != '/' && inner[end] != '\0') {
            continue;
        }
        (void)snprintf(path, sizeof path, SOURCE "%.*s", (int)end, inner);
        if (lstat(path, &info) != 0) {
            *missing = true;
        } else if (!S_ISDIR(info.st_mode)) {
            errno = ENOTDIR;
            return false;
        }
        (void)snprintf(path, sizeof path, POINTS "%.*s", (int)end, inner);
        if (mkdir(path, 0755) != 0 && errno != EEXIST) {
            return false;
        }
    }
    return true;
}

/* The VM is not running, but may have left a symbolic link here. False: errno. */
static bool mount_home(uint32_t ids)
{
    struct stat info;

    if ((mkdir(HOME_ON_DISK, 0755) != 0 && errno != EEXIST) || lstat(HOME_ON_DISK, &info) != 0) {
        return false;
    }
    errno = ENOTDIR;
    return S_ISDIR(info.st_mode) && lchown(HOME_ON_DISK, ids, ids) == 0 &&
           bind_new(HOME_ON_DISK, "bundle/" APP_MOUNTS_HOME);
}

enum fly_status app_mounts_open(const struct vm *vm, struct fly_error *error)
{
    const bool private_home = access(MARKER, F_OK) == 0;
    bool missing = false;

    if (!bind_new(vm->folder, SOURCE) || mkdir(POINTS, 0755) != 0 ||
        (private_home && !mount_home(vm->ids))) {
        return fly_error_set(error, FLY_UNAVAILABLE, "cannot mount the app's directory: %s",
                             strerror(errno));
    }
    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const char *path = volume_path(vm, i);
        if (private_home && start_script_reserves(path)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT,
                                 "a volume at %s would hide the app's code", path);
        }
        if (start_script_path_below(path, "/app") &&
            !add_mount_point(path + strlen("/app"), &missing)) {
            return fly_error_set(
                error, FLY_FAILED_PRECONDITION, "cannot mount a volume at %s: %s", path,
                errno == ENOTDIR ? "the app has a file or symbolic link there, not a directory"
                                 : strerror(errno));
        }
    }
    if (missing && mount("overlay", SOURCE, "overlay", MS_RDONLY | MS_NOSUID | MS_NODEV,
                         "lowerdir=" POINTS ":" SOURCE) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "cannot add a mount point to /app (overlayfs: %s): create the "
                             "directory in the app's source",
                             strerror(errno));
    }
    return FLY_OK;
}
