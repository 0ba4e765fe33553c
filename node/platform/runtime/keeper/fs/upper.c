#include "node/platform/runtime/keeper/fs/upper.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#define FRESH "data/upper.new"

enum { SPARE_FILES = 8 };

/* A folder as all layers have it together. */
struct shape {
    struct stat info;
    size_t layers;  /* that have it */
    bool bare;      /* the highest of them does not describe it … */
    bool described; /* … and a lower one does */
};

struct upper {
    size_t count; /* of layers */
    int fd;
};

static bool has(int fd, const char *attribute)
{
    return fgetxattr(fd, attribute, NULL, 0) > 0;
}

/* -1: there is no such folder, and errno is ENOENT unless something else is in its place. */
static int open_folder(size_t layer, const char *path)
{
    const struct open_how how = {.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC,
                                 .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
    char top[sizeof UPPER_LAYER + 20];

    (void)snprintf(top, sizeof top, UPPER_LAYER, layer);
    int from = open(top, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = (int)syscall(SYS_openat2, from, path, &how, sizeof how);
    int error = errno;
    (void)close(from);
    errno = error;
    return fd;
}

static void take(struct shape *s, int fd)
{
    bool bare = has(fd, "trusted.fly.bare");

    s->bare = s->layers == 0 ? bare : s->bare;
    if (!s->described && fstat(fd, &s->info) == 0) {
        s->described = !bare;
    }
    s->layers++;
}

/* False: nothing of lower layers shines through there. */
static bool look(size_t layer, char *path, struct shape *s)
{
    const size_t size = strlen(path);
    bool opaque = false;

    for (size_t end = 0; end < size;) {
        end += end > 0;
        end += strcspn(path + end, "/");
        const char kept = path[end];
        path[end] = '\0';
        int fd = open_folder(layer, path);
        int error = errno;
        path[end] = kept;
        if (fd < 0) {
            return error == ENOENT && !opaque;
        }
        opaque = opaque || has(fd, "trusted.overlay.opaque");
        if (end == size) {
            take(s, fd);
        }
        (void)close(fd);
    }
    return !opaque;
}

static struct shape find(const struct upper *u, char *path)
{
    struct shape s = {.layers = 0};

    for (size_t i = u->count; i > 0 && look(i - 1, path, &s); i--) {
    }
    return s;
}

static bool make_folder(const struct upper *u, char *path)
{
    struct shape s = find(u, path);

    if (mkdirat(u->fd, path, 0700) != 0) {
        return errno == EEXIST;
    }
    return fchownat(u->fd, path, s.info.st_uid, s.info.st_gid, AT_SYMLINK_NOFOLLOW) == 0 &&
           fchmodat(u->fd, path, s.info.st_mode & 07777, 0) == 0;
}

/* Its folders are there. */
static bool set_times(const struct upper *u, char *path)
{
    struct shape s = find(u, path);
    const struct timespec times[2] = {s.info.st_atim, s.info.st_mtim};

    return utimensat(u->fd, path, times, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Does it to a folder after all those above it, which are the highest of their names too. */
static bool each(const struct upper *u, char *path, bool (*act)(const struct upper *u, char *path))
{
    bool ok = true;

    for (char *slash = strchr(path, '/'); ok && slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        ok = act(u, path);
        *slash = '/';
    }
    return ok && act(u, path);
}

/* Most such folders are in no other layer. */
static bool is_below(size_t layer, const char *path)
{
    int fd = -1;

    while (fd < 0 && layer-- > 0) {
        fd = open_folder(layer, path);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return fd >= 0;
}

/* `told` is what flylayer said of a layer's folder. */
static bool take_folder(const struct upper *u, size_t layer, char *told)
{
    char *path = told + 1;

    if (told[0] == '+' && !is_below(layer, path)) {
        return true;
    }
    struct shape s = find(u, path);
    bool wanted = told[0] == '+' ? s.bare && s.described : s.layers == 1;
    return !wanted || (each(u, path, make_folder) && each(u, path, set_times));
}

FILE *upper_folders(const struct vm *vm, size_t layer)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof path, "%s.folders",
                   json_string_value(json_array_get(vm->layers, layer)));
    return fopen(path, "re"); /* what an older flylayer unpacked has none */
}

bool upper_is_bare(size_t layer, const char *path)
{
    int fd = open_folder(layer, path);
    bool bare = fd >= 0 && has(fd, "trusted.fly.bare");

    if (fd >= 0) {
        (void)close(fd);
    }
    return bare;
}

static bool take_layer(const struct upper *u, const struct vm *vm, size_t layer)
{
    char *told = NULL;
    size_t room = 0;
    bool ok = true;

    FILE *file = upper_folders(vm, layer);
    while (ok && file != NULL && getdelim(&told, &room, '\0', file) > 1) {
        ok = take_folder(u, layer, told);
    }
    free(told);
    if (file != NULL) {
        (void)fclose(file);
    }
    return ok;
}

bool upper_make(const struct vm *vm)
{
    struct upper u = {.count = json_array_size(vm->layers)};

    if (mkdir("data/work", 0700) != 0 && errno != EEXIST) {
        return false;
    }
    if (access("data/upper", F_OK) == 0) {
        return true;
    }
    if (mkdir(FRESH, 0755) != 0 && errno != EEXIST) {
        return false;
    }
    u.fd = open(FRESH, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = u.fd >= 0 && fchown(u.fd, vm->ids, vm->ids) == 0;
    for (size_t i = 0; ok && i < u.count; i++) {
        ok = take_layer(&u, vm, i);
    }
    ok = ok && rename(FRESH, "data/upper") == 0;
    int error = errno;
    if (u.fd >= 0) {
        (void)close(u.fd);
    }
    errno = error;
    return ok;
}

void upper_keep_spare(bool keep)
{
    char path[32];

    for (int i = 0; i < SPARE_FILES; i++) {
        (void)snprintf(path, sizeof path, "data/spare.%d", i);
        (void)(keep ? mknod(path, S_IFREG | 0600, 0) : unlink(path));
    }
}
