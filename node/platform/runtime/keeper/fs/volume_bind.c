#include "node/platform/runtime/keeper/fs/volume_bind.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "node/platform/runtime/guest/user.h"
#include "node/platform/runtime/keeper/fs/idmap.h"
#include "node/platform/runtime/keeper/fs/unseal.h"
#include "proto/base/check.h"

#define COPIES "bundle/mounts/copies"

enum { PATH_SIZE = 96, RESOLVE_TRIES = 100, COPY_STEP_BYTES = 1 << 20 };

static void close_quietly(int fd)
{
    const int error = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = error;
}

static int open_resolved(int root, const char *path, int flags, uint64_t resolve)
{
    struct open_how how = {.flags = (unsigned)(flags | O_CLOEXEC),
                           .resolve = resolve | RESOLVE_NO_MAGICLINKS};
    int fd = -1;

    /* any rename or mount on the host can interrupt the resolution of ".." */
    for (int i = 0; i < RESOLVE_TRIES && fd < 0 && (i == 0 || errno == EAGAIN); i++) {
        fd = (int)syscall(SYS_openat2, root, path, &how, sizeof how);
    }
    return fd;
}

int volume_open_beneath(const char *directory, const char *path, int flags)
{
    const int root = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const int fd = root >= 0 ? open_resolved(root, path, flags, RESOLVE_BENEATH) : -1;

    close_quietly(root);
    return fd;
}

int volume_open_in_image(int image_root, const char *path, int flags)
{
    return open_resolved(image_root, path, flags | O_RDONLY, RESOLVE_IN_ROOT);
}

bool volume_lacks_subpath(const json_t *entry, const char *root)
{
    const char *subpath = json_string_value(json_object_get(entry, "subpath"));

    if (subpath == NULL || json_is_true(json_object_get(entry, "project"))) {
        return false;
    }
    const int fd = volume_open_beneath(root, subpath, O_PATH);
    close_quietly(fd);
    return fd < 0;
}

void volume_make_subpath(const char *root, const char *subpath)
{
    char parent[PATH_MAX];
    char name[NAME_MAX + 1];
    struct stat info;

    for (const char *at = subpath; *at != '\0'; at += *at == '/') {
        const size_t size = strcspn(at, "/");
        (void)snprintf(parent, sizeof parent, "./%.*s", (int)(at - subpath), subpath);
        (void)snprintf(name, sizeof name, "%.*s", (int)size, at);
        const int directory = volume_open_beneath(root, parent, O_RDONLY | O_DIRECTORY);
        if (directory >= 0 && fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) != 0 &&
            fstat(directory, &info) == 0 && mkdirat(directory, name, 0700) == 0) {
            const int made = open_resolved(directory, name, O_RDONLY | O_DIRECTORY,
                                           RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
            (void)(made >= 0 && fchown(made, info.st_uid, info.st_gid) == 0 &&
                   fchmod(made, 0755) == 0);
            close_quietly(made);
        }
        close_quietly(directory);
        at += size;
    }
}

static uint32_t number_of(const json_t *entry, const char *key)
{
    return (uint32_t)json_integer_value(json_object_get(entry, key));
}

/* The copy is in a tmpfs that only this keeper and its VM have. False: errno. */
static bool bind_copy(const struct vm *vm, const json_t *entry, const char *source,
                      const char *target)
{
    char copy[PATH_SIZE];

    if (mkdir(COPIES, 0755) == 0 &&
        mount("copies", COPIES, "tmpfs", MS_NOSUID | MS_NODEV, "mode=711,size=64m") != 0) {
        return false;
    }
    (void)snprintf(copy, sizeof copy, COPIES "%s", strrchr(target, '/'));
    const int from = open(source, O_RDONLY | O_CLOEXEC);
    const int to = from >= 0 ? open(copy, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    ssize_t sent = to >= 0 ? 1 : -1;
    if (to >= 0 && unseal_is_needed(from)) {
        sent = unseal_copy(vm->env_file, from, to) ? 0 : -1;
    }
    while (sent > 0) {
        sent = sendfile(to, from, NULL, COPY_STEP_BYTES);
    }
    const bool ok =
        sent == 0 &&
        fchown(to, vm->ids + number_of(entry, "uid"), vm->ids + number_of(entry, "gid")) == 0 &&
        fchmod(to, number_of(entry, "mode")) == 0;
    close_quietly(from);
    close_quietly(to);
    return ok && mknod(target, S_IFREG | 0600, 0) == 0 &&
           mount(copy, target, NULL, MS_BIND, NULL) == 0;
}

enum fly_status volume_bind(const struct vm *vm, const json_t *entry, const char *root,
                            const char *target, int ids, struct fly_error *error)
{
    const char *subpath = json_string_value(json_object_get(entry, "subpath"));
    const bool project = json_is_true(json_object_get(entry, "project"));
    const bool copied = number_of(entry, "mode") != 0;
    char source[PATH_SIZE];
    struct stat info = {0};

    const int fd = volume_open_beneath(root, subpath != NULL ? subpath : ".", O_PATH);
    (void)snprintf(source, sizeof source, "/proc/self/fd/%d", fd);
    bool ok = fd >= 0 && fstat(fd, &info) == 0;
    if (ok && copied) {
        errno = EISDIR;
        ok = S_ISREG(info.st_mode) && bind_copy(vm, entry, source, target);
    } else if (ok) {
        ok = idmap_mount(source, target, ids, project ? MOUNT_ATTR_RDONLY : 0);
    }
    close_quietly(fd);
    if (ok) {
        return FLY_OK;
    }
    return fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot mount %s at %s: %s",
                         project && subpath != NULL ? subpath : "the volume",
                         json_string_value(json_object_get(entry, "path")),
                         errno == EXDEV ? "a symbolic link leads outside" : idmap_error(errno));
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

static bool has_owner_and_mode(const char *path, const struct stat *wanted)
{
    struct stat info;

    return stat(path, &info) == 0 && info.st_uid == wanted->st_uid &&
           info.st_gid == wanted->st_gid && info.st_mode == wanted->st_mode;
}

bool volume_needs_owner(const struct vm *vm, const json_t *entry, int image_root,
                        const char *target, struct stat *wanted)
{
    struct stat info;

    if (json_object_get(entry, "project") != NULL || json_object_get(entry, "seed") != NULL) {
        return false;
    }
    const int covered = volume_open_in_image(
        image_root, json_string_value(json_object_get(entry, "path")), O_DIRECTORY);
    /* beside another VM, it keeps an owner which that VM has set */
    const bool owned = json_is_true(json_object_get(entry, "shared")) && stat(target, &info) == 0 &&
                       info.st_uid != vm->ids;
    const bool needs = !owned && covered >= 0 && fstat(covered, wanted) == 0 &&
                       !has_owner_and_mode(target, wanted) && is_empty(target);
    close_quietly(covered);
    return needs;
}

static FILE *open_database(int image_root, const char *path)
{
    const int fd = volume_open_in_image(image_root, path, O_NONBLOCK);
    struct stat info;
    FILE *file = fd >= 0 && fstat(fd, &info) == 0 && S_ISREG(info.st_mode) ? fdopen(fd, "r") : NULL;

    if (file == NULL) {
        close_quietly(fd);
    }
    return file;
}

void volume_find_user(const struct vm *vm, int image_root, uid_t *uid, gid_t *gid)
{
    FILE *const files[] = {open_database(image_root, "/etc/passwd"),
                           open_database(image_root, "/etc/group")};
    struct user user;
    const bool found = user_find(vm->user, files[0], files[1], &user);

    *uid = found ? user.uid : 0;
    *gid = found ? user.gid : 0;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(files); i++) {
        if (files[i] != NULL) {
            (void)fclose(files[i]);
        }
    }
}

bool volume_needs_user(const struct vm *vm, const json_t *entry, int image_root, const char *target,
                       struct stat *wanted)
{
    const int covered = volume_open_in_image(
        image_root, json_string_value(json_object_get(entry, "path")), O_DIRECTORY);
    uid_t uid = 0;
    gid_t gid = 0;

    close_quietly(covered);
    if (covered >= 0 || json_object_get(vm->json, "service") != NULL || stat(target, wanted) != 0 ||
        wanted->st_uid != vm->ids || !is_empty(target)) {
        return false;
    }
    volume_find_user(vm, image_root, &uid, &gid);
    wanted->st_uid = vm->ids + uid;
    wanted->st_gid = vm->ids + gid;
    return uid != 0 || gid != 0;
}
