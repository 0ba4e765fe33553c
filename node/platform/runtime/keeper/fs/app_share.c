#include "node/platform/runtime/keeper/fs/app_share.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/idmap.h"
#include "node/platform/runtime/keeper/fs/tree.h"
#include "node/platform/runtime/keeper/fs/upper.h"
#include "proto/base/start_script.h"

#define MARKER "shared-app"
#define LOWER APP_SHARE_RELEASE
#define UPPER "data/upper"
#define WORK "data/work"
#define INSTALLED APP_SHARE_HOME "/vm"
/* redirect_dir lets the program rename the release's directories. */
#define OPTIONS                                                                                    \
    "index=off,metacopy=off,redirect_dir=on,lowerdir=" LOWER ",upperdir=" UPPER ",workdir=" WORK

enum { LINUX_MAJOR_MIN = 5, LINUX_MINOR_MIN = 19 };

/* Replaces start_script_copy. A later start runs only builtins of the shell here. */
static const char without_copy[] =
    START_SCRIPT_PREFIX "if [ ! -s $d/vm ]; then fly_to=" START_SCRIPT_HOME_VIEW "; "
                        "[ -d $fly_to ] || fly_to=$d; cd $fly_to/app";

/* NULL: the command is not a start script that copies. */
static const char *after_copy(const json_t *command)
{
    const char *script = json_string_value(json_array_get(command, 2));
    const size_t size = strlen(start_script_copy);

    return script != NULL && strncmp(script, start_script_copy, size) == 0
               ? script + size
               : start_script_after_old_copy(script);
}

/* Older kernels have ID-mapped mounts, but reject them as layers. */
static bool kernel_has_mapped_layers(void)
{
    struct utsname kernel;
    char *rest = NULL;
    const int overlay = fsopen("overlay", FSOPEN_CLOEXEC);

    if (overlay < 0 || close(overlay) != 0 || uname(&kernel) != 0) {
        return false;
    }
    const long major = strtol(kernel.release, &rest, 10);
    return major > LINUX_MAJOR_MIN || (major == LINUX_MAJOR_MIN && *rest == '.' &&
                                       strtol(rest + 1, NULL, 10) >= LINUX_MINOR_MIN);
}

static bool host_can_share(const struct vm *vm)
{
    const int ids = kernel_has_mapped_layers() ? idmap_open(vm->ids) : -1;

    if (ids < 0) {
        return false;
    }
    const bool ok = idmap_mount(vm->folder, NULL, ids, MOUNT_ATTR_RDONLY);
    (void)close(ids);
    return ok;
}

bool app_share_is_chosen(const struct vm *vm)
{
    return vm->layers == NULL && vm->folder != NULL && access(MARKER, F_OK) == 0;
}

/* The VM of `flyrpc run` only waits, and gets the start script through `exec`. */
static bool runs_beside_app(const struct vm *vm)
{
    return json_array_size(vm->volumes) > 0 &&
           start_script_is(json_string_value(json_array_get(vm->command, 2)));
}

bool app_share_choose(const struct vm *vm)
{
    if (vm->layers == NULL && vm->folder != NULL &&
        (after_copy(vm->command) != NULL || runs_beside_app(vm)) && access("data", F_OK) != 0 &&
        access("disk", F_OK) != 0 && host_can_share(vm)) {
        (void)mknod(MARKER, S_IFREG | 0600, 0);
    }
    return app_share_is_chosen(vm);
}

json_t *app_share_command(const json_t *given)
{
    json_t *command = json_deep_copy(given);
    const char *rest = after_copy(given);

    if (rest != NULL) {
        (void)json_array_set_new(command, 2, json_sprintf("%s%s", without_copy, rest));
    }
    return command;
}

/* One that exists keeps the mode that the program gave it. */
static bool make_directory(const char *path, uint32_t owner)
{
    return (mkdir(path, 0755) == 0 || errno == EEXIST) && lchown(path, owner, owner) == 0;
}

bool app_share_open(const struct vm *vm, int ids)
{
    return idmap_mount(vm->folder, LOWER, ids, MOUNT_ATTR_RDONLY) &&
           mkdir(APP_SHARE_APP, 0755) == 0 && make_directory(APP_SHARE_DATA, vm->ids) &&
           make_directory(APP_SHARE_HOME, vm->ids);
}

static bool is_mounted(void)
{
    struct stat parent;
    struct stat app;

    return stat(APP_SHARE_APP "/..", &parent) == 0 && stat(APP_SHARE_APP, &app) == 0 &&
           parent.st_dev != app.st_dev;
}

bool app_share_mount(const struct vm *vm)
{
    struct stat info;

    if (lstat(INSTALLED, &info) != 0 || info.st_size == 0) {
        (void)umount2(APP_SHARE_APP, MNT_DETACH);
        (void)tree_remove(UPPER, false);
        /* the program may have replaced `bin`, which then is not ours to prepare */
        (void)make_directory(APP_SHARE_HOME "/bin", vm->ids);
    }
    if (is_mounted()) {
        return true;
    }
    upper_keep_spare(false);
    const bool ok = make_directory(UPPER, vm->ids) && make_directory(WORK, 0) &&
                    mount("overlay", APP_SHARE_APP, "overlay", MS_NOSUID | MS_NODEV, OPTIONS) == 0;
    const int error = errno;
    upper_keep_spare(true);
    errno = error;
    return ok;
}
