#include "node/platform/runtime/keeper/fs/root.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/app_mounts.h"
#include "node/platform/runtime/keeper/fs/app_share.h"
#include "node/platform/runtime/keeper/fs/detour.h"
#include "node/platform/runtime/keeper/fs/idmap.h"
#include "node/platform/runtime/keeper/fs/upper.h"
#include "node/platform/runtime/keeper/fs/volume_bind.h"

#define MOUNTS "bundle/mounts"

enum {
    OPTIONS_SIZE = 4096, /* mount(2) takes no more */
    PATH_SIZE = 64,
    ETC_FILE_MAX = 65536,
};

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
            return fly_error_set(error, FLY_FAILED_PRECONDITION,
                                 "an image layer cannot be mounted: %s: %s", source,
                                 idmap_error(errno));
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

/* The VM's name and name server are the host's to say. Its program may change them: these are its
 * own files. Without room for them it begins all the same: only it can make some. */
static enum fly_status put_etc(int top, uint32_t ids, struct fly_error *error)
{
    static const char *const names[] = {"hosts", "hostname", "resolv.conf"};
    struct stat info;

    if (mkdirat(top, "etc", 0755) == 0) {
        (void)!fchownat(top, "etc", ids, ids, AT_SYMLINK_NOFOLLOW);
    }
    int etc = volume_open_in_image(top, "etc", O_DIRECTORY);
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

/* Entrypoints and libraries look for this file to learn that they run in a container. */
static void put_docker_mark(int top, uint32_t ids)
{
    if (mknodat(top, ".dockerenv", S_IFREG | 0755, 0) == 0) {
        (void)!fchownat(top, ".dockerenv", ids, ids, AT_SYMLINK_NOFOLLOW);
    }
}

/* A new directory belongs to root, like the volume that it replaces. The kernel resolves each
 * parent within the image. */
static void make_directory(int top, const char *path, uint32_t ids)
{
    char parent[PATH_MAX];
    char name[NAME_MAX + 1];

    for (const char *at = path; at != NULL; at = strchr(at + 1, '/')) {
        (void)snprintf(parent, sizeof parent, "%.*s/", (int)(at - path), path);
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at + 1, "/"), at + 1);
        const int fd = volume_open_in_image(top, parent, O_DIRECTORY);
        if (fd < 0) {
            return;
        }
        if (mkdirat(fd, name, 0755) == 0) {
            (void)!fchownat(fd, name, ids, ids, AT_SYMLINK_NOFOLLOW);
        }
        (void)close(fd);
    }
}

static enum fly_status open_image(const struct vm *vm, int ids, struct fly_error *error)
{
    upper_keep_spare(false);
    enum fly_status status = mount_layers(vm, ids, error);

    if (status == FLY_OK) {
        int top = open("bundle/" ROOT_FOLDER, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
        status = put_etc(top, vm->ids, error);
        if (json_object_get(vm->json, "service") != NULL) {
            put_docker_mark(top, vm->ids);
        }
        const json_t *directories = json_object_get(vm->json, "directories");
        for (size_t i = 0; i < json_array_size(directories); i++) {
            make_directory(top, json_string_value(json_array_get(directories, i)), vm->ids);
        }
        (void)close(top);
    }
    upper_keep_spare(true);
    return status;
}

bool root_isolate(void)
{
    return unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
           /* crun 1.21 looks for the mount that holds the root, but only as far as the VM may */
           mount("bundle/root", "bundle/root", NULL, MS_BIND, NULL) == 0;
}

bool root_finish(struct root *root, struct life_end end)
{
    volume_loan_finish(&root->loan, end.known && end.signal == 0 && end.code == 0);
    return link_saver_finish(&root->saver);
}

void root_close(struct root *root)
{
    volume_loan_stop(&root->loan);
    link_saver_stop(&root->saver);
    volume_mounts_flush(&root->volumes);
    (void)umount2(MOUNTS, MNT_DETACH);
    volume_mounts_release(&root->volumes);
    root->exposed = false;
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
        ids >= 0 ? volume_mounts_attach(&root->volumes, vm, error)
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

static enum fly_status expose_volumes(struct root *root, const struct vm *vm,
                                      struct fly_error *error)
{
    const int ids = idmap_open(vm->ids);

    if (ids < 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot create a user namespace: %s",
                             strerror(errno));
    }
    const int top =
        vm->layers != NULL ? open("bundle/" ROOT_FOLDER, O_DIRECTORY | O_RDONLY | O_CLOEXEC) : -1;
    if (volume_loan_borrows(vm)) {
        volume_loan_begin(&root->loan, vm, &root->volumes, "bundle/" ROOT_FOLDER);
    }
    const enum fly_status status = volume_mounts_expose(&root->volumes, vm, top, ids, error);
    if (top >= 0) {
        (void)close(top);
    }
    (void)close(ids);
    root->exposed = status == FLY_OK;
    if (root->exposed) {
        volume_loan_begin(&root->loan, vm, &root->volumes, "bundle/" ROOT_FOLDER);
    } else if (status != FLY_ABORTED) {
        root_close(root);
    }
    return status;
}

static enum fly_status link_files(struct root *root, const struct vm *vm, const char *overlay,
                                  struct fly_error *error)
{
    if (volume_links_make(&root->saver.links, vm, &root->volumes, overlay, error) != FLY_OK) {
        return error->status;
    }
    if (!link_saver_recover(&root->saver)) {
        return fly_error_set(error, FLY_ABORTED, LINK_SAVER_WAITING);
    }
    volume_links_copy_scripts(&root->saver.links);
    return FLY_OK;
}

enum fly_status root_open(struct root *root, const struct vm *vm, struct fly_error *error)
{
    const bool shared_app = app_share_is_chosen(vm);
    const bool volumes = json_array_size(vm->volumes) > 0;
    enum fly_status status = FLY_OK;

    if (!link_saver_rest(&root->saver)) {
        return fly_error_set(error, FLY_ABORTED, LINK_SAVER_WAITING);
    }
    if (volume_mounts_need_remount(&root->volumes)) { /* a new mount replays the journal */
        root_close(root);
    }
    if ((shared_app || vm->layers != NULL || volumes) && access("bundle/" ROOT_FOLDER, F_OK) != 0) {
        status = open_mounts(root, vm, shared_app, error);
    }
    if (status == FLY_OK && volumes) {
        volume_mounts_watch(&root->volumes);
        status = root->exposed ? FLY_OK : expose_volumes(root, vm, error);
    }
    if (status == FLY_OK && shared_app && !app_share_mount(vm)) {
        return refuse_app(error);
    }
    const char *overlay = vm->layers != NULL ? "bundle/" ROOT_FOLDER : NULL;
    return status == FLY_OK ? link_files(root, vm, shared_app ? APP_SHARE_APP : overlay, error)
                            : status;
}
