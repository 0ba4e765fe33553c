#include "node/keeper/fs/root.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/keeper/fs/app_mounts.h"
#include "node/keeper/fs/app_share.h"
#include "node/keeper/fs/detour.h"
#include "node/keeper/fs/idmap.h"
#include "node/keeper/fs/upper.h"
#include "node/keeper/fs/volume.h"

#define MOUNTS "bundle/mounts"
#define VOLUME_DISK MOUNTS "/disk-%zu"

enum {
    OPTIONS_SIZE = 4096, /* mount(2) takes no more */
    PATH_SIZE = 64,
    ETC_FILE_MAX = 65536,
};

/* --- mounts --- */

static enum fly_status refuse(struct fly_error *error, const char *what, const char *path)
{
    const char *why =
        errno == EINVAL || errno == ENOSYS
            ? "ID-mapped mounts are not supported: they require Linux 5.19, and ext4, xfs or btrfs"
            : strerror(errno);

    return fly_error_set(error, FLY_FAILED_PRECONDITION, "%s %s: %s", what, path, why);
}

/* The file system in the file *source, which is then where that is mounted. False: errno. */
static bool mount_inner(struct root *root, const char **source, char path[static PATH_SIZE],
                        bool shared)
{
    struct stat info;

    if (stat(*source, &info) != 0 || S_ISDIR(info.st_mode)) {
        return true;
    }
    if (root->lock_count == ROOT_VOLUMES_MAX) {
        errno = EMFILE;
        return false;
    }
    (void)snprintf(path, PATH_SIZE, VOLUME_DISK, root->lock_count);
    const int lock = mkdir(path, 0755) == 0 ? volume_mount(*source, path, shared) : -1;
    if (lock < 0) {
        return false;
    }
    root->locks[root->lock_count++] = lock;
    *source = path;
    return true;
}

static enum fly_status mount_volumes(struct root *root, const json_t *volumes, int ids,
                                     struct fly_error *error)
{
    char target[PATH_SIZE];
    char inner[PATH_SIZE];

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        const char *source = json_string_value(json_object_get(volume, "source"));
        if (!mount_inner(root, &source, inner, json_is_true(json_object_get(volume, "shared")))) {
            if (errno != EAGAIN && errno != EBUSY) {
                return fly_error_set(error, FLY_UNAVAILABLE, "a volume cannot be mounted: %s",
                                     strerror(errno));
            }
            return fly_error_set(
                error, FLY_ABORTED,
                "waiting for volume %s: its previous VM is still stopping, or it is being copied",
                json_string_value(json_object_get(volume, "path")));
        }
        (void)snprintf(target, sizeof target, "bundle/" ROOT_VOLUME, i);
        if (!idmap_mount(source, target, ids, 0)) {
            return refuse(error, "a volume cannot be mounted:", source);
        }
    }
    return FLY_OK;
}

/* --- the image --- */

static enum fly_status mount_layers(const struct vm *vm, int ids, struct fly_error *error)
{
    /* without what an archive could use to name another layer's files */
    char options[OPTIONS_SIZE] = "index=off,metacopy=off,redirect_dir=nofollow,"
                                 "upperdir=data/upper,workdir=data/work,lowerdir=";
    size_t count = json_array_size(vm->layers);
    size_t used = strlen(options);
    char target[PATH_SIZE];
    bool ok = true;

    for (size_t i = 0; i < count; i++) {
        const char *source = json_string_value(json_array_get(vm->layers, i));
        (void)snprintf(target, sizeof target, UPPER_LAYER, i);
        if (!idmap_mount(source, target, ids, MOUNT_ATTR_RDONLY)) {
            return refuse(error, "an image layer cannot be mounted:", source);
        }
        ok = ok && detour_make(vm, i);
    }
    if (ok && !detour_name_layers(count, options + used, sizeof options - used)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the image has too many layers: %zu",
                             count);
    }
    if (ok && upper_make(vm) &&
        mount("overlay", "bundle/" ROOT_FOLDER, "overlay", MS_NOSUID | MS_NODEV, options) == 0) {
        return FLY_OK;
    }
    return fly_error_set(
        error, FLY_FAILED_PRECONDITION, "the image cannot be mounted: %s",
        errno == ENODEV ? "this kernel has no overlayfs: modprobe overlay"
        : errno == EINVAL
            ? "overlayfs requires Linux 5.19, and a state directory that is not itself on overlayfs"
            : strerror(errno));
}

/* One file of the VM's own, instead of whatever the image has there. False: errno. */
static bool put_file(int etc, const char *name, uint32_t ids)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "bundle/root/etc/%s", name);
    int from = open(path, O_RDONLY | O_CLOEXEC);
    bool room = unlinkat(etc, name, 0) == 0 || errno == ENOENT;
    int to = room ? openat(etc, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644) : -1;
    bool ok = from >= 0 && to >= 0 && fchown(to, ids, ids) == 0 &&
              sendfile(to, from, NULL, ETC_FILE_MAX) >= 0;
    int error = errno;
    if (from >= 0) {
        (void)close(from);
    }
    if (to >= 0) {
        (void)close(to);
    }
    errno = error;
    return ok;
}

/* A folder of the image; links lead no further than to its own root. -1: errno. */
static int open_inside(int top, const char *path)
{
    struct open_how how = {.flags = O_DIRECTORY | O_RDONLY | O_CLOEXEC, .resolve = RESOLVE_IN_ROOT};

    return (int)syscall(SYS_openat2, top, path, &how, sizeof how);
}

/* The VM's name and name server are the host's to say. Its program may change them: these are its
 * own files. Without room for them it begins all the same: only it can make some. */
static enum fly_status put_etc(int top, uint32_t ids, struct fly_error *error)
{
    static const char *const names[] = {"hosts", "hostname", "resolv.conf"};
    struct stat info;

    if (mkdirat(top, "etc", 0755) == 0) {
        (void)fchownat(top, "etc", ids, ids, AT_SYMLINK_NOFOLLOW);
    }
    int etc = open_inside(top, "etc");
    bool ok = etc >= 0 && fstat(etc, &info) == 0;
    for (size_t i = 0; ok && i < sizeof names / sizeof names[0]; i++) {
        ok = put_file(etc, names[i], ids) || errno == ENOSPC;
    }
    enum fly_status status =
        ok ? FLY_OK
           : fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot write to /etc in the image: %s",
                           strerror(errno));
    if (etc >= 0) {
        (void)futimens(etc, (const struct timespec[2]){info.st_atim, info.st_mtim});
        (void)close(etc);
    }
    return status;
}

static bool is_empty(const char *path)
{
    DIR *folder = opendir(path);
    size_t count = 0;

    while (folder != NULL && count <= 2 && readdir(folder) != NULL) {
        count++;
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
    return count == 2; /* . and .. */
}

/* An empty volume gets the owner and the mode of the folder that it covers, as with Docker: a
 * program that is not root could not write to it. A one-off VM keeps an owner that the app has set.
 */
static void adopt_volumes(int top, const json_t *volumes, uint32_t ids)
{
    char target[PATH_SIZE];
    struct stat st;

    for (size_t i = 0; i < json_array_size(volumes); i++) {
        int covered = open_inside(
            top, json_string_value(json_object_get(json_array_get(volumes, i), "path")));
        (void)snprintf(target, sizeof target, "bundle/" ROOT_VOLUME, i);
        const bool owned = json_is_true(json_object_get(json_array_get(volumes, i), "shared")) &&
                           stat(target, &st) == 0 && st.st_uid != ids;
        if (!owned && covered >= 0 && fstat(covered, &st) == 0 && is_empty(target)) {
            (void)chown(target, st.st_uid, st.st_gid);
            (void)chmod(target, st.st_mode & 07777);
        }
        if (covered >= 0) {
            (void)close(covered);
        }
    }
}

static enum fly_status open_image(const struct vm *vm, int ids, struct fly_error *error)
{
    upper_keep_spare(false);
    enum fly_status status = mount_layers(vm, ids, error);

    if (status == FLY_OK) {
        int top = open("bundle/" ROOT_FOLDER, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
        status = put_etc(top, vm->ids, error);
        adopt_volumes(top, vm->volumes, vm->ids);
        (void)close(top);
    }
    upper_keep_spare(true);
    return status;
}

void root_close(struct root *root)
{
    char path[PATH_SIZE];

    /* unmounting alone flushes nothing while another VM has the volume mounted */
    for (size_t i = 0; i < root->lock_count; i++) {
        (void)snprintf(path, sizeof path, VOLUME_DISK, i);
        const int fd = open(path, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
        if (fd >= 0) {
            (void)syncfs(fd);
            (void)close(fd);
        }
    }
    (void)umount2(MOUNTS, MNT_DETACH);
    while (root->lock_count > 0) {
        (void)close(root->locks[--root->lock_count]);
    }
}

static enum fly_status refuse_app(struct fly_error *error)
{
    return fly_error_set(error, FLY_UNAVAILABLE, "cannot mount the app's directory: %s",
                         strerror(errno));
}

static enum fly_status open_mounts(struct root *root, const struct vm *vm, bool shared_app,
                                   struct fly_error *error)
{
    if ((mkdir(MOUNTS, 0755) != 0 && errno != EEXIST) ||
        mount("mounts", MOUNTS, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755") != 0) {
        return fly_error_set(error, FLY_UNAVAILABLE, MOUNTS ": %s", strerror(errno));
    }
    int ids = mkdir("bundle/" ROOT_FOLDER, 0755) == 0 ? idmap_open(vm->ids) : -1;
    enum fly_status status =
        ids >= 0 ? mount_volumes(root, vm->volumes, ids, error)
                 : fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "cannot create a user namespace: %s", strerror(errno));
    if (status == FLY_OK && vm->folder != NULL && json_array_size(vm->volumes) > 0) {
        status = app_mounts_open(vm, error);
    }
    if (status == FLY_OK && shared_app && !app_share_open(vm, ids)) {
        status = refuse_app(error);
    }
    if (status == FLY_OK && vm->layers != NULL) {
        status = open_image(vm, ids, error);
    }
    if (ids >= 0) {
        (void)close(ids);
    }
    if (status != FLY_OK) {
        root_close(root);
    }
    return status;
}

enum fly_status root_open(struct root *root, const struct vm *vm, struct fly_error *error)
{
    const bool shared_app = app_share_is_chosen(vm);
    const bool wanted = shared_app || vm->layers != NULL || json_array_size(vm->volumes) > 0;
    const enum fly_status status = wanted && access("bundle/" ROOT_FOLDER, F_OK) != 0
                                       ? open_mounts(root, vm, shared_app, error)
                                       : FLY_OK;

    return status == FLY_OK && shared_app && !app_share_mount(vm) ? refuse_app(error) : status;
}
