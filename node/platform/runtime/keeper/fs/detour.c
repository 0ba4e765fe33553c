#include "node/platform/runtime/keeper/fs/detour.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/upper.h"
#include "proto/base/append.h"

#define BELOW "bundle/mounts/below"
#define LINKS "bundle/mounts/links-%zu"
#define OVER "bundle/mounts/over-%zu" /* what is mounted above a layer */
#define REDIRECT "trusted.overlay.redirect"
#define PLAIN (RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS)
#define FOLDER (O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
#define OPTIONS "index=off,metacopy=off,redirect_dir="

enum { PATH_SIZE = 64, OPTIONS_SIZE = 4096 };

/* What is on its way for one layer. */
struct detour {
    size_t layer;
    int below; /* all layers below it together; -1: not needed yet */
    int links; /* the folder with links, and with folders that lead to the layer's own */
};

static int open_inside(int top, const char *path, int flags, uint64_t resolve)
{
    const struct open_how how = {.flags = (unsigned)(flags | O_PATH | O_CLOEXEC),
                                 .resolve = resolve};

    return (int)syscall(SYS_openat2, top, path, &how, sizeof how);
}

/* Whether the highest lower layer that says what `path` is has a link there. */
static bool is_link(size_t layer, const char *path)
{
    struct stat info = {.st_mode = 0};
    char top[PATH_SIZE];
    bool open = strstr(path, "..") == NULL;

    while (open && layer-- > 0) {
        (void)snprintf(top, sizeof top, UPPER_LAYER, layer);
        int from = open_inside(AT_FDCWD, top, O_DIRECTORY, 0);
        int fd = open_inside(from, path, O_NOFOLLOW, PLAIN);
        open = fd < 0 ? errno == ENOENT : upper_is_bare(layer, path);
        if (fd >= 0) {
            (void)fstat(fd, &info);
            (void)close(fd);
        }
        (void)close(from);
    }
    return !open && S_ISLNK(info.st_mode);
}

bool detour_name_layers(size_t count, char *out, size_t max)
{
    char over[PATH_SIZE];
    size_t used = 0;
    bool fits = max > 0;

    for (size_t i = count; i-- > 0 && fits;) { /* overlayfs wants the highest first */
        (void)snprintf(over, sizeof over, OVER, i);
        bool there = access(over, F_OK) == 0;
        fits = fly_text_append(out, max, &used, "%s%s" UPPER_LAYER "%s", there ? over : "",
                               there ? ":" : "", i, i > 0 ? ":" : "");
    }
    return fits;
}

/* Mounts what is needed for the first link. */
static bool begin(struct detour *d)
{
    char options[OPTIONS_SIZE];
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, LINKS, d->layer);
    if (mkdir(path, 0755) != 0 || (mkdir(BELOW, 0755) != 0 && errno != EEXIST)) {
        return false;
    }
    d->links = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    /* overlayfs wants two layers at least: the folder for links is still empty */
    int used = snprintf(options, sizeof options, OPTIONS "nofollow,lowerdir=%s:", path);
    if (!detour_name_layers(d->layer, options + used, sizeof options - (size_t)used)) {
        errno = E2BIG;
        return false;
    }
    if (mount("overlay", BELOW, "overlay", MS_RDONLY | MS_NOSUID | MS_NODEV, options) != 0) {
        return false;
    }
    d->below = open(BELOW, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return d->links >= 0 && d->below >= 0;
}

/* The path below `top` of what stands behind a link there. False: nothing does. */
static bool resolve(int top, const char *path, char out[static PATH_MAX])
{
    char self[PATH_SIZE];
    char root[PATH_MAX];
    int fd = open_inside(top, path, O_DIRECTORY, RESOLVE_IN_ROOT);

    (void)snprintf(self, sizeof self, "/proc/self/fd/%d", top);
    ssize_t skipped = readlink(self, root, sizeof root);
    (void)snprintf(self, sizeof self, "/proc/self/fd/%d", fd);
    ssize_t size = fd >= 0 ? readlink(self, out, PATH_MAX - 1) : -1;
    if (fd >= 0) {
        (void)close(fd);
    }
    if (skipped < 0 || size <= skipped + 1) {
        return false;
    }
    out[size] = '\0';
    memmove(out, out + skipped + 1, (size_t)(size - skipped));
    return true;
}

/* Opens a folder among the links: makes it with all above it, each as lower layers have it, or sets
 * their times, which change with what comes into them. Name by name, so that it follows no link out
 * of there. -1: errno. */
static int open_among(const struct detour *d, const char *path, bool times)
{
    int below = fcntl(d->below, F_DUPFD_CLOEXEC, 0);
    int links = fcntl(d->links, F_DUPFD_CLOEXEC, 0);
    char name[NAME_MAX + 1];
    struct stat info;

    while (path[0] != '\0' && links >= 0) {
        int size = (int)strcspn(path, "/");
        (void)snprintf(name, sizeof name, "%.*s", size, path);
        path += size + (path[size] == '/');
        bool ok = fstatat(below, name, &info, AT_SYMLINK_NOFOLLOW) == 0;
        if (ok && times) {
            (void)utimensat(links, name, (struct timespec[2]){info.st_atim, info.st_mtim},
                            AT_SYMLINK_NOFOLLOW);
        } else if (ok && mkdirat(links, name, 0700) == 0) {
            ok = fchownat(links, name, info.st_uid, info.st_gid, AT_SYMLINK_NOFOLLOW) == 0 &&
                 fchmodat(links, name, info.st_mode & 07777, 0) == 0;
        }
        int next[2] = {openat(below, name, O_PATH | FOLDER), ok ? openat(links, name, FOLDER) : -1};
        (void)close(below);
        (void)close(links);
        below = next[0];
        links = next[1];
    }
    if (below >= 0) {
        (void)close(below);
    }
    return links;
}

/* The link `target` at `path`, and at `to`, where it leads, what the layer has in its folder. */
static bool put_both(const struct detour *d, const char *path, const char *target, const char *to,
                     const struct stat *info)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash != NULL ? slash + 1 : path;
    char above[PATH_MAX];
    char from[PATH_MAX + 1];

    (void)snprintf(above, sizeof above, "%.*s", (int)(slash != NULL ? slash - path : 0), path);
    (void)snprintf(from, sizeof from, "/%s", path);
    int folder = open_among(d, to, false);
    int parent = open_among(d, above, false);
    bool ok = folder >= 0 && parent >= 0 &&
              fsetxattr(folder, REDIRECT, from, strlen(from), XATTR_CREATE) == 0 &&
              symlinkat(target, parent, name) == 0 &&
              fchownat(parent, name, info->st_uid, info->st_gid, AT_SYMLINK_NOFOLLOW) == 0 &&
              utimensat(parent, name, (struct timespec[2]){info->st_atim, info->st_mtim},
                        AT_SYMLINK_NOFOLLOW) == 0;
    int error = errno;
    const int opened[] = {folder, parent, ok ? open_among(d, to, true) : -1,
                          ok ? open_among(d, above, true) : -1};
    for (size_t i = 0; i < sizeof opened / sizeof opened[0]; i++) {
        if (opened[i] >= 0) {
            (void)close(opened[i]);
        }
    }
    errno = error;
    return ok || error == EEXIST;
}

/* One that leads nowhere, or where another one leads, stays what the layer makes of it: a folder.
 */
static bool put_link(const struct detour *d, const char *path)
{
    char target[PATH_MAX];
    char to[PATH_MAX];
    struct stat info;
    int fd = open_inside(d->below, path, O_NOFOLLOW, PLAIN);
    ssize_t size = fd >= 0 && fstat(fd, &info) == 0 && S_ISLNK(info.st_mode)
                       ? readlinkat(fd, "", target, sizeof target - 1)
                       : -1;

    if (fd >= 0) {
        (void)close(fd);
    }
    if (size < 0 || !resolve(d->below, path, to)) {
        return true;
    }
    target[size] = '\0';
    return put_both(d, path, target, to, &info);
}

static bool finish(struct detour *d, bool ok)
{
    char options[OPTIONS_SIZE];
    char path[PATH_SIZE];

    if (d->below >= 0) {
        (void)close(d->below);
        (void)umount2(BELOW, MNT_DETACH);
    }
    if (d->links < 0) {
        return ok;
    }
    (void)close(d->links);
    (void)snprintf(path, sizeof path, OVER, d->layer);
    (void)snprintf(options, sizeof options, OPTIONS "follow,lowerdir=" LINKS ":" UPPER_LAYER,
                   d->layer, d->layer);
    return ok && mkdir(path, 0755) == 0 &&
           mount("overlay", path, "overlay", MS_RDONLY | MS_NOSUID | MS_NODEV, options) == 0;
}

/* A folder behind such a link looks as lower layers have it. */
static bool put_behind(const struct detour *d, const char *path)
{
    char to[PATH_MAX];

    if (!resolve(d->below, path, to) || strcmp(to, path) == 0) {
        return true;
    }
    const int opened[] = {open_among(d, to, false), open_among(d, to, true)};
    for (size_t i = 0; i < sizeof opened / sizeof opened[0]; i++) {
        if (opened[i] >= 0) {
            (void)close(opened[i]);
        }
    }
    return opened[0] >= 0;
}

bool detour_make(const struct vm *vm, size_t layer)
{
    struct detour d = {.layer = layer, .below = -1, .links = -1};
    FILE *folders = upper_folders(vm, layer);
    char *told = NULL;
    size_t room = 0;
    bool ok = true;

    while (ok && folders != NULL && getdelim(&told, &room, '\0', folders) > 1) {
        if (told[0] == '+' && is_link(layer, told + 1)) {
            ok = (d.links >= 0 || begin(&d)) && put_link(&d, told + 1);
        } else if (told[0] == '+' && d.links >= 0) {
            ok = put_behind(&d, told + 1);
        }
    }
    free(told);
    if (folders != NULL) {
        (void)fclose(folders);
    }
    int error = errno;
    bool done = finish(&d, ok);
    errno = ok ? errno : error;
    return done;
}
