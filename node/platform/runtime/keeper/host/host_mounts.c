#include "node/platform/runtime/keeper/host/host_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/idmap.h"
#include "proto/base/check.h"

#define DIRECTORY "bundle/mounts/host"

enum { NAME_SIZE = 64 };

struct work {
    const struct vm *vm;
    struct output *log;
    json_t *binds;
    json_t *rules;
};

/* A member of "host_paths" or "devices". */
struct granted {
    const char *source;
    const char *path;
    bool read_only;
    bool mapped;
    bool create;
    bool harmless;
};

static struct granted granted_at(const json_t *list, size_t index)
{
    const json_t *json = json_array_get(list, index);

    return (struct granted){.source = json_string_value(json_object_get(json, "source")),
                            .path = json_string_value(json_object_get(json, "path")),
                            .read_only = json_is_true(json_object_get(json, "read_only")),
                            .mapped = json_is_true(json_object_get(json, "mapped")),
                            .create = json_is_true(json_object_get(json, "create")),
                            .harmless = json_is_true(json_object_get(json, "harmless"))};
}

static void close_keeping_errno(int fd)
{
    const int error = errno;

    if (fd >= 0) {
        (void)close(fd);
    }
    errno = error;
}

/* Fails at any symbolic link. With `create`, missing directories are made. -1: errno. */
static int open_source(const char *path, bool create)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC,
                           .resolve = RESOLVE_NO_SYMLINKS | RESOLVE_BENEATH};
    char name[NAME_MAX + 2];
    int fd = open("/", O_PATH | O_CLOEXEC);

    while (fd >= 0 && *(path += strspn(path, "/")) != '\0') {
        const size_t size = strcspn(path, "/");
        (void)snprintf(name, sizeof name, "%.*s", (int)size, path);
        path += size;
        int next = (int)syscall(SYS_openat2, fd, name, &how, sizeof how);
        if (next < 0 && errno == ENOENT && create &&
            (mkdirat(fd, name, 0755) == 0 || errno == EEXIST)) {
            next = (int)syscall(SYS_openat2, fd, name, &how, sizeof how);
        }
        close_keeping_errno(fd);
        fd = next;
    }
    return fd;
}

static void name_next(const struct work *w, char out[static NAME_SIZE])
{
    (void)snprintf(out, NAME_SIZE, DIRECTORY "/%zu", json_array_size(w->binds));
}

static bool add_bind(struct work *w, const char *source, const char *path)
{
    errno = EILSEQ;
    return json_array_append_new(w->binds,
                                 json_pack("{s:s, s:s}", "source", source, "path", path)) == 0;
}

/* --- paths --- */

static void say(const struct work *w, const char *source, const char *what)
{
    char text[PATH_MAX + 200];

    (void)snprintf(text, sizeof text, "host path %s: %s", source, what);
    output_say(w->log, text);
}

/* Afterwards the VM's user 1000 owns what the host's user 1000 owns. False: errno. */
static bool map_ids(const struct work *w, const struct granted *g, int tree)
{
    const int ids = idmap_open(w->vm->ids);
    struct mount_attr how = {.attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (unsigned)ids};
    bool ok = ids >= 0;

    if (ok && mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &how, sizeof how) != 0) {
        const bool top = mount_setattr(tree, "", AT_EMPTY_PATH, &how, sizeof how) == 0;
        ok = top || g->read_only;
        if (ok) {
            say(w, g->source,
                top ? "a file system mounted below it cannot map user IDs, so the VM has only the "
                      "access of other users below that mount"
                    : "the file system cannot map user IDs, so the VM can read only world-readable "
                      "files");
        }
    }
    close_keeping_errno(ids);
    return ok;
}

/* False: errno. */
static bool mount_path(struct work *w, const struct granted *g, int source)
{
    const bool devices = w->vm->container.host_ids || g->harmless; /* the device cgroup decides */
    struct mount_attr how = {.attr_set = MOUNT_ATTR_NOSUID | (devices ? 0 : MOUNT_ATTR_NODEV) |
                                         (g->read_only ? MOUNT_ATTR_RDONLY : 0),
                             .propagation = MS_PRIVATE};
    const int tree =
        open_tree(source, "", AT_EMPTY_PATH | AT_RECURSIVE | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    char target[NAME_SIZE];
    struct stat info;

    name_next(w, target);
    const bool ok =
        tree >= 0 && fstat(source, &info) == 0 &&
        (S_ISDIR(info.st_mode) ? mkdir(target, 0755) : mknod(target, S_IFREG | 0644, 0)) == 0 &&
        (!g->mapped || map_ids(w, g, tree)) &&
        mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &how, sizeof how) == 0 &&
        move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) == 0 &&
        add_bind(w, target, g->path);
    close_keeping_errno(tree);
    return ok;
}

static bool add_path(struct work *w, const struct granted *g)
{
    const int source = open_source(g->source, g->create);

    if (source < 0 && errno == ENOENT && g->harmless) {
        say(w, g->source, "it does not exist on this host, and is not mounted");
        return true;
    }
    const bool ok = source >= 0 && mount_path(w, g, source);
    close_keeping_errno(source);
    return ok;
}

/* --- devices --- */

/* A node of the VM's own, with the owner and mode that the host's node has. False: errno. */
static bool add_node(struct work *w, const struct stat *info, const char *path, bool read_only)
{
    const uint32_t ids = w->vm->ids;
    char node[NAME_SIZE];

    name_next(w, node);
    (void)json_array_append_new(w->rules, json_pack("{s:b, s:s, s:I, s:I, s:s}", "allow", true,
                                                    "type", S_ISBLK(info->st_mode) ? "b" : "c",
                                                    "major", (json_int_t)major(info->st_rdev),
                                                    "minor", (json_int_t)minor(info->st_rdev),
                                                    "access", read_only ? "r" : "rwm"));
    return mknod(node, info->st_mode & S_IFMT, info->st_rdev) == 0 &&
           chown(node, ids + (info->st_uid < VM_IDS ? info->st_uid : 0),
                 ids + (info->st_gid < VM_IDS ? info->st_gid : 0)) == 0 &&
           chmod(node, info->st_mode & 0777) == 0 && add_bind(w, node, path);
}

/* The runtime provides these, and its terminals must be the VM's own. */
static bool is_standard(const char *path)
{
    static const char *const names[] = {"/dev/console", "/dev/full", "/dev/null",    "/dev/ptmx",
                                        "/dev/random",  "/dev/tty",  "/dev/urandom", "/dev/zero"};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        if (strcmp(path, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Every device below a directory such as /dev/dri. False: errno. */
static bool add_directory(struct work *w, const struct granted *g, int source)
{
    char top[NAME_SIZE];
    char path[2 * PATH_MAX];
    char *const roots[] = {top, NULL};

    (void)snprintf(top, sizeof top, "/proc/self/fd/%d", source);
    FTS *walk = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, NULL);
    bool ok = walk != NULL;
    for (const FTSENT *at = NULL; ok && (at = fts_read(walk)) != NULL;) {
        (void)snprintf(path, sizeof path, "%s%s", g->path, at->fts_path + strlen(top));
        if (at->fts_info == FTS_DEFAULT && !is_standard(path) &&
            (S_ISCHR(at->fts_statp->st_mode) || S_ISBLK(at->fts_statp->st_mode))) {
            ok = add_node(w, at->fts_statp, path, g->read_only);
        }
    }
    if (walk != NULL) {
        (void)fts_close(walk);
    }
    return ok;
}

static bool add_device(struct work *w, const struct granted *g)
{
    const int source = open_source(g->source, false);
    struct stat info;
    bool ok = source >= 0 && fstat(source, &info) == 0;

    if (ok && S_ISDIR(info.st_mode)) {
        ok = add_directory(w, g, source);
    } else if (ok) {
        errno = ENODEV;
        ok = (S_ISCHR(info.st_mode) || S_ISBLK(info.st_mode)) &&
             add_node(w, &info, g->path, g->read_only);
    }
    close_keeping_errno(source);
    return ok;
}

/* --- all of them --- */

static enum fly_status refuse(const char *what, const char *source, struct fly_error *error)
{
    return fly_error_set(error, FLY_FAILED_PRECONDITION, "cannot mount the host's %s %.150s: %s",
                         what, source,
                         errno == ELOOP ? "it now contains a symbolic link" : strerror(errno));
}

static enum fly_status add_all(struct work *w, struct fly_error *error)
{
    const struct vm_container *c = &w->vm->container;

    (void)umount2(DIRECTORY, MNT_DETACH);
    if ((mkdir(DIRECTORY, 0755) != 0 && errno != EEXIST) ||
        mount("host", DIRECTORY, "tmpfs", MS_NOSUID | MS_NOEXEC, "mode=755") != 0) {
        return refuse("paths in", DIRECTORY, error);
    }
    if (c->privileged && !add_device(w, &(struct granted){.source = "/dev", .path = "/dev"})) {
        return refuse("devices in", "/dev", error);
    }
    for (size_t i = 0; i < json_array_size(c->devices); i++) {
        const struct granted g = granted_at(c->devices, i);
        if (!add_device(w, &g)) {
            return refuse("device", g.source, error);
        }
    }
    for (size_t i = 0; i < json_array_size(c->host_paths); i++) {
        const struct granted g = granted_at(c->host_paths, i);
        if (!add_path(w, &g)) {
            return refuse("path", g.source, error);
        }
    }
    return FLY_OK;
}

enum fly_status host_mounts_open(const struct vm *vm, struct output *log, json_t **out,
                                 struct fly_error *error)
{
    const struct vm_container *c = &vm->container;

    *out = NULL;
    if (!c->privileged && json_array_size(c->devices) + json_array_size(c->host_paths) == 0) {
        return FLY_OK;
    }
    struct work w = {.vm = vm, .log = log, .binds = json_array(), .rules = json_array()};
    json_t *all = json_pack("{s:o, s:o}", "binds", w.binds, "devices", w.rules);
    const enum fly_status status = add_all(&w, error);
    if (status == FLY_OK) {
        *out = all;
    } else {
        json_decref(all);
    }
    return status;
}
