#include "node/runtime/layer/volume/written_scan.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/runtime/layer/volume/merge.h"
#include "node/runtime/layer/volume/tool.h"
#include "node/runtime/layer/volume/written_disk.h"
#include "node/runtime/layer/volume/written_rules.h"

#define SCRIPT_HOME "/data/flylight"

enum { OPEN_MAX = 32, START_BYTES = 512, SQLITE_PAGE_BYTES = 512, HEADER_BYTES = 1024 };
enum { DELETED_MAX = 4 };

/* nftw passes no pointer to its callbacks. */
static struct written_scan scan;
static struct {
    written_see *see;
    bool omits_caches;
    bool omits_databases;
} walk;
static struct {
    struct written_item *item;
    uint64_t archive_bytes;
    bool has_modified_file;
    bool has_own_file; /* that is not in a database */
} sum;

static bool is_directory(const char *item)
{
    return item[strlen(item) - 1] == '/';
}

static void add(struct written_set *set, const char *path, size_t size, const char *end)
{
    struct written_item item = {.path = NULL};

    set->items = reallocarray(set->items, set->count + 1, sizeof item);
    if (set->items == NULL || asprintf(&item.path, "%.*s%s", (int)size, path, end) < 0) {
        tool_fail("cannot list the written files: out of memory");
    }
    set->items[set->count++] = item;
}

static int by_path(const void *x, const void *y)
{
    return strcmp(((const struct written_item *)x)->path, ((const struct written_item *)y)->path);
}

/* Also drops the items that another one includes. */
static void sort(struct written_set *set)
{
    size_t count = 0;

    if (set->count > 0) {
        qsort(set->items, set->count, sizeof set->items[0], by_path);
    }
    for (size_t i = 0; i < set->count; i++) {
        const char *path = set->items[i].path;
        if (count > 0 && written_is_within(path, set->items[count - 1].path) &&
            written_is_within(path, SCRIPT_HOME) ==
                written_is_within(set->items[count - 1].path, SCRIPT_HOME)) {
            free(set->items[i].path);
        } else {
            set->items[count++] = set->items[i];
        }
    }
    set->count = count;
}

static bool has_database(const char *visible, size_t size)
{
    char path[PATH_MAX];
    const struct written_item key = {.path = path};

    (void)snprintf(path, sizeof path, "%.*s", (int)size, visible);
    return scan.databases.count > 0 &&
           bsearch(&key, scan.databases.items, scan.databases.count, sizeof key, by_path) != NULL;
}

static bool is_in_database(const char *visible)
{
    for (const char *slash = visible; slash != NULL; slash = strchr(slash + 1, '/')) {
        if (has_database(visible, (size_t)(slash + 1 - visible))) {
            return true;
        }
    }
    return has_database(visible, merge_main_file(visible));
}

static bool is_declared_disposable(const char *visible)
{
    return written_disk_has("disposable=", visible) && !written_disk_has("kept=", visible);
}

/* The keeper copies such a file into its volume. */
static bool is_linked(const char *visible)
{
    char path[PATH_MAX];
    size_t at = 0;

    (void)snprintf(path, sizeof path, "%.*s", (int)merge_main_file(visible), visible);
    for (const char *linked; (linked = written_disk_fact("linked=", &at)) != NULL;) {
        if (strcmp(linked, path) == 0) {
            return true;
        }
    }
    return false;
}

/* --- visiting one item --- */

/* Such a cache may have files that count as data. */
static bool has_themes(const char *stored)
{
    char path[PATH_MAX + sizeof "/themes"];
    struct stat info;

    (void)snprintf(path, sizeof path, "%s/themes", stored);
    return lstat(path, &info) == 0;
}

static int visit_entry(const char *stored, const struct stat *info, int type, struct FTW *position)
{
    char visible[PATH_MAX];

    if (type == FTW_NS || !written_disk_visible(stored, visible)) {
        return FTW_CONTINUE;
    }
    /* The start script's directory is on the same disk as /data, but is no part of it. */
    const bool is_foreign = position->level == 1 && strcmp(stored, "/flylight") == 0;
    const bool is_cache = walk.omits_caches && type == FTW_D && position->level > 0 &&
                          written_is_cache_directory(visible) && !has_themes(stored) &&
                          !written_disk_has("kept=", visible);
    if (is_foreign || is_cache || is_declared_disposable(visible)) {
        return type == FTW_D ? FTW_SKIP_SUBTREE : FTW_CONTINUE;
    }
    if (!walk.omits_databases || !is_in_database(visible)) {
        walk.see(stored, visible, info);
    }
    return FTW_CONTINUE;
}

static void visit_file(const char *stored, const char *suffix)
{
    char path[PATH_MAX + NAME_MAX];
    struct FTW position = {.level = 0};
    struct stat info;

    (void)snprintf(path, sizeof path, "%s%s", stored, suffix);
    if (lstat(path, &info) == 0 && !S_ISDIR(info.st_mode)) {
        (void)visit_entry(path, &info, FTW_F, &position);
    }
}

static void visit(const char *item, written_see *see, bool omits_caches, bool omits_databases)
{
    char stored[PATH_MAX];

    walk.see = see;
    walk.omits_caches = omits_caches;
    walk.omits_databases = omits_databases;
    if (!written_disk_stored(item, stored)) {
        return;
    }
    if (is_directory(item)) {
        (void)nftw(stored, visit_entry, OPEN_MAX, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
        return;
    }
    visit_file(stored, "");
    for (const char *const *suffix = merge_companions; *suffix != NULL; suffix++) {
        visit_file(stored, *suffix);
    }
}

void written_scan_visit(const struct written_set *set, const struct written_item *item,
                        written_see *see)
{
    visit(item->path, see, set == &scan.files, set == &scan.files);
}

/* --- measuring --- */

static void count_file(const struct stat *info)
{
    if (S_ISREG(info->st_mode)) {
        sum.item->bytes += (uint64_t)info->st_size;
        sum.item->file_count++;
    }
}

static uint64_t archived_size(const struct stat *info)
{
    return HEADER_BYTES + (S_ISREG(info->st_mode) ? (uint64_t)info->st_size : 0);
}

static void measure_database(const char *stored, const char *visible, const struct stat *info)
{
    (void)stored;
    count_file(info);
    sum.archive_bytes += archived_size(info);
    sum.has_modified_file = sum.has_modified_file || (S_ISREG(info->st_mode) && info->st_size > 0 &&
                                                      written_disk_is_written(visible, info));
}

static void measure_file(const char *stored, const char *visible, const struct stat *info)
{
    (void)stored;
    count_file(info);
    if (!is_in_database(visible)) {
        sum.archive_bytes += archived_size(info);
        sum.has_own_file = sum.has_own_file || !S_ISDIR(info->st_mode);
    }
}

/* --- finding --- */

static bool is_in_last_item(const char *visible)
{
    const struct written_set *files = &scan.files;

    return files->count > 0 && !written_is_within(visible, SCRIPT_HOME) &&
           written_is_within(visible, files->items[files->count - 1].path);
}

/* Adds the topmost directory above the path that a volume could keep, or else the path itself. */
static void add_data(const char *visible)
{
    const bool is_in_home = written_is_within(visible, SCRIPT_HOME);
    char directory[PATH_MAX];

    if (is_in_last_item(visible)) {
        return;
    }
    const char *slash = visible + (is_in_home ? strlen(SCRIPT_HOME) : 0);
    while ((slash = strchr(slash + 1, '/')) != NULL) {
        (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - visible), visible);
        if (!written_is_cache_directory(directory) && written_disk_suits_volume(directory)) {
            add(&scan.files, directory, strlen(directory), "/");
            return;
        }
    }
    add(&scan.files, visible, is_directory(visible) ? strlen(visible) : merge_main_file(visible),
        "");
}

static bool is_database_file(const char *path, const struct stat *info)
{
    uint8_t start[START_BYTES] = {0};

    /* Most files need not be opened, because a SQLite file consists of whole pages. */
    if (info->st_size % SQLITE_PAGE_BYTES != 0 && !merge_is_database_file(path, start, 0)) {
        return false;
    }
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK | O_NOATIME);
    if (fd < 0) {
        return false;
    }
    const ssize_t size = read(fd, start, sizeof start);
    (void)close(fd);
    return size >= 0 && merge_is_database_file(path, start, (size_t)size);
}

static bool is_database_directory(const char *path)
{
    char marker[PATH_MAX + NAME_MAX];
    struct stat info;

    for (const char *const *name = merge_database_markers; *name != NULL; name++) {
        (void)snprintf(marker, sizeof marker, "%s/%s", path, *name);
        if (lstat(marker, &info) == 0 && S_ISREG(info.st_mode)) {
            return true;
        }
    }
    return false;
}

/* False: the program has not written to the database. */
static bool add_database(const char *visible, const char *end)
{
    struct written_set *set = &scan.databases;

    add(set, visible, strlen(visible), is_directory(visible) ? "" : end);
    sum.item = &set->items[set->count - 1];
    sum.archive_bytes = 0;
    sum.has_modified_file = false;
    visit(sum.item->path, measure_database, false, false);
    if (!sum.has_modified_file) {
        free(set->items[--set->count].path);
        return false;
    }
    set->archive_bytes += sum.archive_bytes;
    if (written_classify(sum.item->path) == WRITTEN_DATA) {
        add_data(sum.item->path);
    }
    return true;
}

/* Package managers keep indexes in these. Any other database is saved, even a temporary one. */
static bool has_no_databases(const char *visible)
{
    return strcmp(strrchr(visible, '/'), "/.cache") == 0 || strcmp(visible, "/var/cache") == 0;
}

/* overlayfs marks a deletion with the character device 0:0, which does not tell whether a file or a
 * directory is gone. No volume covers code, so the next replica has it again. */
static bool is_deleted_code(const char *visible, const struct stat *info)
{
    if (!S_ISCHR(info->st_mode) || info->st_rdev != 0) {
        return false;
    }
    return written_is_installer_marker(visible) ||
           (written_classify(visible) == WRITTEN_DATA && written_disk_has_released_code(visible));
}

static bool is_own_link(const char *stored, const char *visible, const struct stat *info)
{
    char target[PATH_MAX] = "";

    return readlink(stored, target, sizeof target - 1) > 0 &&
           written_is_link_within_app(visible, target) && !is_linked(visible) &&
           written_classify(visible) == WRITTEN_DATA && written_disk_is_written(visible, info);
}

static int look_at(const char *stored, const struct stat *info, int type, struct FTW *position)
{
    const int skip = type == FTW_D ? FTW_SKIP_SUBTREE : FTW_CONTINUE;
    char visible[PATH_MAX];

    if (strlen(stored) > PATH_MAX / 2 || !written_disk_visible(stored, visible)) {
        return position->level > 0 ? skip : FTW_CONTINUE;
    }
    if (is_declared_disposable(visible) || (type == FTW_D && has_no_databases(visible))) {
        return skip;
    }
    if (type == FTW_D && is_database_directory(stored) && add_database(visible, "/")) {
        return FTW_SKIP_SUBTREE;
    }
    if (type == FTW_F && scan.deleted_code.count < DELETED_MAX && is_deleted_code(visible, info)) {
        add(&scan.deleted_code, visible, strlen(visible), "");
    }
    if (type == FTW_SL && is_own_link(stored, visible, info)) {
        add_data(visible);
    }
    if (type != FTW_F || !S_ISREG(info->st_mode) || is_linked(visible)) {
        return FTW_CONTINUE;
    }
    if (merge_main_file(stored) == strlen(stored) && is_database_file(stored, info) &&
        add_database(visible, "")) {
        return FTW_CONTINUE;
    }
    if (info->st_size > 0 && !is_in_last_item(visible) &&
        written_classify(visible) == WRITTEN_DATA && written_disk_is_written(visible, info)) {
        add_data(visible);
    }
    return FTW_CONTINUE;
}

const struct written_scan *written_scan_run(void)
{
    bool has_kept = false;
    size_t at = 0;

    (void)nftw("/", look_at, OPEN_MAX, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
    for (const char *kept; (kept = written_disk_fact("kept=", &at)) != NULL;) {
        add(&scan.files, kept, strlen(kept), "");
        has_kept = true;
    }
    sort(&scan.databases);
    sort(&scan.files);
    sort(&scan.deleted_code);
    sum.archive_bytes = 0;
    for (size_t i = 0; i < scan.files.count; i++) {
        sum.item = &scan.files.items[i];
        visit(sum.item->path, measure_file, true, false);
    }
    scan.files.archive_bytes = sum.has_own_file || has_kept ? sum.archive_bytes : 0;
    return &scan;
}
