#include "node/runtime/layer/volume/written_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/runtime/layer/confine/confine.h"
#include "node/runtime/layer/volume/beneath.h"
#include "node/runtime/layer/volume/tool.h"
#include "node/runtime/layer/volume/written_rules.h"
#include "proto/base/check.h"

enum { IDS, LAYOUT, FIRST_FACT };
enum { ID_MAX = 65535, LAYERS_MAX = 256, DEPTH_MAX = 32 };

/* The first row that matches applies. */
static const struct {
    const char *layout, *stored, *visible;
} places[] = {
    {"image", "/upper", ""},
    {"shared", "/upper", "/app"},
    {"shared", "/flylight", "/data/flylight"},
    {"shared", "/home", "/data"},
    {"plain", "/flylight/app", "/app"},
    {"plain", "", "/data"},
};

static struct {
    char **facts;
    const char *layout;
    uint32_t ids;
    struct timespec since; /* older files came with the release, or from its installation */
    int layers[LAYERS_MAX];
    size_t layer_count;
    char with_code[PATH_MAX]; /* the last directory in which code was found */
} disk;

static bool is_image(void)
{
    return strcmp(disk.layout, "image") == 0;
}

/* --- paths --- */

static bool translate(const char *path, bool to_visible, char out[static PATH_MAX])
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(places); i++) {
        const char *from = to_visible ? places[i].stored : places[i].visible;
        const char *to = to_visible ? places[i].visible : places[i].stored;
        if (strcmp(places[i].layout, disk.layout) == 0 && written_is_within(path, from)) {
            const int size = snprintf(out, PATH_MAX, "%s%s", to, path + strlen(from));
            if (size == 0) {
                memcpy(out, "/", sizeof "/");
            }
            return size < PATH_MAX;
        }
    }
    return false;
}

bool written_disk_visible(const char *stored, char out[static PATH_MAX])
{
    return translate(stored, true, out);
}

bool written_disk_stored(const char *visible, char out[static PATH_MAX])
{
    return translate(visible, false, out);
}

const char *written_disk_fact(const char *key, size_t *at)
{
    while (disk.facts[*at] != NULL) {
        const char *fact = disk.facts[(*at)++];
        if (strncmp(fact, key, strlen(key)) == 0) {
            return fact + strlen(key);
        }
    }
    return NULL;
}

bool written_disk_has(const char *key, const char *visible)
{
    size_t at = 0;

    for (const char *path; (path = written_disk_fact(key, &at)) != NULL;) {
        if (written_is_within(visible, path)) {
            return true;
        }
    }
    return false;
}

uint32_t written_disk_id_in_vm(uint32_t id)
{
    return id >= disk.ids && id - disk.ids <= ID_MAX ? id - disk.ids : 0;
}

/* --- times --- */

static bool is_recent(int64_t seconds, long nanoseconds)
{
    return seconds > disk.since.tv_sec ||
           (seconds == disk.since.tv_sec && nanoseconds >= disk.since.tv_nsec);
}

bool written_disk_is_modified(const struct stat *info)
{
    return is_recent(info->st_mtim.tv_sec, info->st_mtim.tv_nsec);
}

bool written_disk_is_written(const char *stored, const struct stat *info)
{
    struct statx times;

    if (written_disk_is_modified(info)) {
        return true;
    }
    if (!is_image() && !is_recent(info->st_ctim.tv_sec, info->st_ctim.tv_nsec)) {
        return false;
    }
    /* overlayfs also copies a file of the release when only its owner or mode changes. */
    if (lgetxattr(stored, "trusted.overlay.origin", NULL, 0) >= 0) {
        return false;
    }
    return is_image() || (statx(AT_FDCWD, stored, AT_SYMLINK_NOFOLLOW, STATX_BTIME, &times) == 0 &&
                          (times.stx_mask & STATX_BTIME) != 0 &&
                          is_recent(times.stx_btime.tv_sec, times.stx_btime.tv_nsec));
}

/* A deployed directory's start script writes `vm` when it has installed the app. Until then, the
 * program has not run. */
static struct timespec first_start(void)
{
    struct statx root;
    struct stat info;

    if (!is_image() && lstat("/flylight/vm", &info) == 0) {
        return info.st_mtim;
    }
    if (!is_image() && lstat("/flylight/bin", &info) == 0) {
        return (struct timespec){.tv_sec = INT64_MAX};
    }
    if (statx(AT_FDCWD, "/", 0, STATX_BTIME, &root) == 0 && (root.stx_mask & STATX_BTIME) != 0) {
        return (struct timespec){.tv_sec = root.stx_btime.tv_sec};
    }
    return (struct timespec){.tv_sec = 0};
}

/* --- code --- */

/* Closes `directory`, which may be -1. On the replica's disk, only installed files count. */
// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it
static bool contains_code(int directory, bool is_on_disk, int depth)
{
    DIR *list = directory >= 0 ? fdopendir(directory) : NULL;
    const struct dirent *entry = NULL;
    struct stat info;
    bool found = false;

    while (list != NULL && !found && (entry = readdir(list)) != NULL) {
        const char *name = entry->d_name;
        if (name[0] == '.' || fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        if (S_ISDIR(info.st_mode) && depth < DEPTH_MAX) {
            found = contains_code(beneath_open(directory, name, O_RDONLY | O_DIRECTORY), is_on_disk,
                                  depth + 1);
        } else if (S_ISREG(info.st_mode)) {
            found = !(is_on_disk && is_recent(info.st_ctim.tv_sec, info.st_ctim.tv_nsec)) &&
                    written_is_code(name, (uint64_t)info.st_size, (info.st_mode & S_IXUSR) != 0);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    return found;
}

static bool has_code(const char *visible)
{
    const char *top = is_image() ? "/" : "/app/";
    char stored[PATH_MAX];

    if (strncmp(visible, top, strlen(top)) != 0) {
        return false;
    }
    for (size_t i = 0; i < disk.layer_count; i++) {
        if (contains_code(
                beneath_open(disk.layers[i], visible + strlen(top), O_RDONLY | O_DIRECTORY), false,
                0)) {
            return true;
        }
    }
    return !is_image() && written_disk_stored(visible, stored) &&
           contains_code(open(stored, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), true, 0);
}

bool written_disk_suits_volume(const char *visible)
{
    size_t at = 0;

    if (written_is_shared_directory(visible) || written_is_within(disk.with_code, visible)) {
        return false;
    }
    for (const char *mount; (mount = written_disk_fact("mount=", &at)) != NULL;) {
        if (written_is_within(mount, visible)) {
            return false;
        }
    }
    if (has_code(visible)) {
        (void)snprintf(disk.with_code, sizeof disk.with_code, "%s", visible);
        return false;
    }
    return true;
}

/* --- entering --- */

/* A read-only mount of its own, so that the descriptor leads nowhere else after confine(). */
static void open_layer(const char *path)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    const int tree = open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);

    if (tree < 0) {
        return;
    }
    if (disk.layer_count == LAYERS_MAX ||
        mount_setattr(tree, "", AT_EMPTY_PATH, &read_only, sizeof read_only) != 0) {
        (void)close(tree);
        return;
    }
    disk.layers[disk.layer_count++] = tree;
}

bool written_disk_enter(char **facts)
{
    size_t at = 0;

    disk.facts = facts + FIRST_FACT;
    disk.layout = facts[LAYOUT];
    disk.ids = (uint32_t)strtoul(facts[IDS], NULL, 10);
    for (const char *layer; (layer = written_disk_fact("layer=", &at)) != NULL;) {
        open_layer(layer);
    }
    if (chdir("data") != 0) {
        tool_check(errno == ENOENT, "cannot enter the VM's disk");
        return false;
    }
    tool_check(confine(), "cannot enter the VM's disk");
    disk.since = first_start();
    return true;
}
