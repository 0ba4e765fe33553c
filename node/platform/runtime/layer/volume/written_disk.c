#include "node/platform/runtime/layer/volume/written_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "node/platform/runtime/layer/confine/confine.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/written_rules.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/start_script.h"

enum { IDS, LAYOUT, FIRST_FACT };
enum { ID_MAX = 65535, LAYERS_MAX = 256, DEPTH_MAX = 32 };
enum { INSTALLED_MAX = 1 << 21, ENTRY_SIZE = NAME_MAX + 80 };

enum installation {
    INSTALLATION_NONE,       /* the VM has no start script */
    INSTALLATION_UNFINISHED, /* the program has not run */
    INSTALLATION_LISTED,     /* START_SCRIPT_INSTALLED */
    INSTALLATION_UNLISTED,   /* a keeper before 0.15.0 started the VM, so only times are known */
};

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
    enum installation installation;
    struct timespec installed_at;
    uint64_t *installed; /* the sorted hashes of the list's entries */
    size_t installed_count;
    int layers[LAYERS_MAX];
    size_t layer_count;
    int merged, released;     /* -1: the keeper has not mounted them */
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

bool written_disk_contains(const char *key, const char *visible)
{
    size_t at = 0;

    for (const char *path; (path = written_disk_fact(key, &at)) != NULL;) {
        if (written_is_within(path, visible)) {
            return true;
        }
    }
    return false;
}

static const char *first_fact(const char *key)
{
    size_t at = 0;

    return written_disk_fact(key, &at);
}

uint32_t written_disk_id_in_vm(uint32_t id)
{
    return id >= disk.ids && id - disk.ids <= ID_MAX ? id - disk.ids : 0;
}

/* --- the release's files, and those of its installation --- */

static uint64_t hash_entry(const char *entry)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    uint8_t hash[crypto_shorthash_BYTES];

    (void)crypto_shorthash(hash, (const uint8_t *)entry, strlen(entry), key);
    return fly_load_u64(hash);
}

static int by_value(const void *x, const void *y)
{
    const uint64_t a = *(const uint64_t *)x;
    const uint64_t b = *(const uint64_t *)y;

    if (a == b) {
        return 0;
    }
    return a < b ? -1 : 1;
}

/* The program may have replaced the list with anything. False: there is none. */
static bool read_installed(void)
{
    const int fd = beneath_open(AT_FDCWD, "flylight" START_SCRIPT_INSTALLED, O_RDONLY | O_NONBLOCK);
    FILE *list = fd >= 0 ? fdopen(fd, "r") : NULL;
    char entry[ENTRY_SIZE];
    size_t size = 0;

    if (list == NULL) {
        return false;
    }
    disk.installed = calloc(INSTALLED_MAX, sizeof disk.installed[0]);
    tool_check(disk.installed != NULL, "cannot list the written files");
    for (int c;
         size < sizeof entry && disk.installed_count < INSTALLED_MAX && (c = getc(list)) != EOF;) {
        entry[size++] = (char)c;
        if (c == '\0') {
            disk.installed[disk.installed_count++] = hash_entry(entry);
            size = 0;
        }
    }
    (void)fclose(list);
    qsort(disk.installed, disk.installed_count, sizeof disk.installed[0], by_value);
    return true;
}

/* A deployed directory's start script writes `vm` when it has installed the app. */
static enum installation find_installation(void)
{
    struct stat info;

    if (is_image()) {
        return INSTALLATION_NONE;
    }
    if (lstat("/flylight/vm", &info) != 0) {
        return lstat("/flylight/bin", &info) == 0 ? INSTALLATION_UNFINISHED : INSTALLATION_NONE;
    }
    disk.installed_at = info.st_mtim;
    return read_installed() ? INSTALLATION_LISTED : INSTALLATION_UNLISTED;
}

static bool is_installed(const char *name, const struct stat *info)
{
    char entry[ENTRY_SIZE];

    switch (disk.installation) {
    case INSTALLATION_NONE:
        return false;
    case INSTALLATION_UNFINISHED:
        return true;
    case INSTALLATION_UNLISTED:
        return info->st_ctim.tv_sec != disk.installed_at.tv_sec
                   ? info->st_ctim.tv_sec < disk.installed_at.tv_sec
                   : info->st_ctim.tv_nsec < disk.installed_at.tv_nsec;
    case INSTALLATION_LISTED:
        break;
    }
    (void)snprintf(entry, sizeof entry, "%lld %lld.%09ld0 %.255s", (long long)info->st_size,
                   (long long)info->st_mtim.tv_sec, info->st_mtim.tv_nsec, name);
    const uint64_t hash = hash_entry(entry);
    return bsearch(&hash, disk.installed, disk.installed_count, sizeof hash, by_value) != NULL;
}

/* NULL: the path is outside the release. */
static const char *path_in_layers(const char *visible)
{
    const char *top = is_image() ? "/" : "/app/";

    return strncmp(visible, top, strlen(top)) == 0 ? visible + strlen(top) : NULL;
}

/* overlayfs also copies a file of the release when only its owner or mode changes. */
static bool is_copy_of_release(const char *visible, const struct stat *info)
{
    const char *path = path_in_layers(visible);
    bool found = false;

    for (size_t i = 0; path != NULL && i < disk.layer_count && !found; i++) {
        const int fd = beneath_open(disk.layers[i], path, O_PATH);
        struct stat original;
        if (fd < 0) {
            continue;
        }
        found = fstat(fd, &original) == 0 && original.st_size == info->st_size &&
                original.st_mtim.tv_sec == info->st_mtim.tv_sec &&
                original.st_mtim.tv_nsec == info->st_mtim.tv_nsec;
        (void)close(fd);
    }
    return found;
}

bool written_disk_is_written(const char *visible, const struct stat *info)
{
    return !is_installed(strrchr(visible, '/') + 1, info) && !is_copy_of_release(visible, info);
}

bool written_disk_is_released(const char *visible)
{
    const char *path = path_in_layers(visible);

    for (size_t i = 0; path != NULL && i < disk.layer_count; i++) {
        const int fd = beneath_open(disk.layers[i], path, O_PATH | O_NOFOLLOW);
        if (fd >= 0) {
            (void)close(fd);
            return true;
        }
    }
    return false;
}

bool written_disk_is_new_and_empty(const char *stored, const char *visible)
{
    DIR *list = opendir(stored);
    size_t count = 0;

    if (list == NULL) {
        return false;
    }
    while (count <= 2 && readdir(list) != NULL) {
        count++;
    }
    (void)closedir(list);
    return count == 2 && !written_disk_is_released(visible) &&
           !written_disk_has("mount=", visible) && strcmp(visible, START_SCRIPT_HOME) != 0;
}

bool written_disk_is_whole(void)
{
    return disk.released >= 0 && (disk.merged >= 0 || strcmp(disk.layout, "plain") == 0);
}

static int open_in(int tree, const char *visible)
{
    const char *path = path_in_layers(visible);

    if (path == NULL || tree < 0) {
        return -1;
    }
    const int fd = beneath_open(tree, path, O_RDONLY | O_DIRECTORY);
    tool_check(fd >= 0 || errno == ENOENT || errno == ENOTDIR || errno == ELOOP, visible);
    return fd;
}

int written_disk_open_merged(const char *visible)
{
    return open_in(disk.merged, visible);
}

int written_disk_open_released(const char *visible)
{
    return open_in(disk.released, visible);
}

/* --- code --- */

static bool is_placeholder(int directory, const char *name)
{
    char script[4096] = "";
    const int fd =
        strcmp(name, "index.php") == 0 ? beneath_open(directory, name, O_RDONLY | O_NONBLOCK) : -1;

    if (fd < 0) {
        return false;
    }
    const ssize_t size = read(fd, script, sizeof script);
    (void)close(fd);
    return size > 0 && (size_t)size < sizeof script && written_is_placeholder(script);
}

/* Closes `directory`, which may be -1. On the replica's disk, only installed files count. */
// NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX limits it
static bool contains_code(int directory, bool is_on_disk, const char *except, int depth)
{
    DIR *list = directory >= 0 ? fdopendir(directory) : NULL;
    const struct dirent *entry = NULL;
    struct stat info;
    bool found = false;

    while (list != NULL && !found && (entry = readdir(list)) != NULL) {
        const char *name = entry->d_name;
        if (name[0] == '.' || strcmp(name, except) == 0 ||
            fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) != 0) {
            continue;
        }
        if (S_ISDIR(info.st_mode) && depth < DEPTH_MAX) {
            found = contains_code(beneath_open(directory, name, O_RDONLY | O_DIRECTORY), is_on_disk,
                                  "", depth + 1);
        } else if (S_ISREG(info.st_mode)) {
            found = (!is_on_disk || is_installed(name, &info)) &&
                    written_is_code(name, (uint64_t)info.st_size, (info.st_mode & S_IXUSR) != 0) &&
                    !is_placeholder(directory, name);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    return found;
}

static bool is_code_file(int layer, const char *path)
{
    const char *slash = strrchr(path, '/');
    const int fd = beneath_open(layer, path, O_PATH);
    struct stat info;

    if (fd < 0) {
        return false;
    }
    const bool is_code = fstat(fd, &info) == 0 && S_ISREG(info.st_mode) &&
                         written_is_code(slash != NULL ? slash + 1 : path, (uint64_t)info.st_size,
                                         (info.st_mode & S_IXUSR) != 0);
    (void)close(fd);
    return is_code;
}

bool written_disk_has_released_code(const char *visible)
{
    const char *path = path_in_layers(visible);

    for (size_t i = 0; path != NULL && i < disk.layer_count; i++) {
        if (is_code_file(disk.layers[i], path) ||
            contains_code(beneath_open(disk.layers[i], path, O_RDONLY | O_DIRECTORY), false, "",
                          0)) {
            return true;
        }
    }
    return false;
}

static bool has_installed_code(const char *visible)
{
    char stored[PATH_MAX];

    return !is_image() && path_in_layers(visible) != NULL && written_disk_stored(visible, stored) &&
           contains_code(open(stored, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), true, "",
                         0);
}

bool written_disk_suits_volume(const char *visible)
{
    if (written_is_shared_directory(visible) || written_is_within(disk.with_code, visible) ||
        written_disk_contains("mount=", visible)) {
        return false;
    }
    if (written_disk_has_released_code(visible) || has_installed_code(visible)) {
        (void)snprintf(disk.with_code, sizeof disk.with_code, "%s", visible);
        return false;
    }
    return true;
}

/* An image need not declare its app's root. That is then the topmost directory with code beside the
 * way to the path. */
bool written_disk_is_among_code(const char *visible)
{
    char directory[PATH_MAX];
    char next[NAME_MAX + 1];

    for (const char *slash = visible; (slash = strchr(slash + 1, '/')) != NULL;) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - visible), visible);
        (void)snprintf(next, sizeof next, "%.*s", (int)strcspn(slash + 1, "/"), slash + 1);
        if (written_disk_has("root=", directory)) {
            return true;
        }
        const bool may_be_root = is_image() && (strcmp(directory, "/app") == 0 ||
                                                !written_is_shared_directory(directory));
        for (size_t i = 0; may_be_root && i < disk.layer_count; i++) {
            if (contains_code(beneath_open(disk.layers[i], directory + 1, O_RDONLY | O_DIRECTORY),
                              false, next, 0)) {
                return true;
            }
        }
    }
    return false;
}

/* No merge brings what a replica installs or builds by itself. */
bool written_disk_suits_merge(const char *visible)
{
    return !written_is_shared_directory(visible) && !written_disk_contains("root=", visible) &&
           !written_disk_contains("link=", visible) && written_disk_is_among_code(visible) &&
           (strcmp(disk.layout, "plain") == 0 || !has_installed_code(visible));
}

/* --- entering --- */

/* A mount of its own, so that the descriptor leads nowhere else after confine(). -1: `path` is
 * NULL, or cannot be opened. */
static int open_read_only(const char *path)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    const int tree =
        path != NULL ? open_tree(AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC) : -1;

    if (tree >= 0 && mount_setattr(tree, "", AT_EMPTY_PATH, &read_only, sizeof read_only) != 0) {
        (void)close(tree);
        return -1;
    }
    return tree;
}

bool written_disk_enter(char **facts)
{
    size_t at = 0;

    disk.facts = facts + FIRST_FACT;
    disk.layout = facts[LAYOUT];
    disk.ids = (uint32_t)strtoul(facts[IDS], NULL, 10);
    for (const char *layer; (layer = written_disk_fact("layer=", &at)) != NULL;) {
        const int tree = disk.layer_count < LAYERS_MAX ? open_read_only(layer) : -1;
        if (tree >= 0) {
            disk.layers[disk.layer_count++] = tree;
        }
    }
    disk.merged = open_read_only(first_fact("merged="));
    disk.released = open_read_only(first_fact(is_image() ? "released=" : "layer="));
    if (chdir("data") != 0) {
        tool_check(errno == ENOENT, "cannot enter the VM's disk");
        return false;
    }
    tool_check(confine(), "cannot enter the VM's disk");
    disk.installation = find_installation();
    return true;
}
