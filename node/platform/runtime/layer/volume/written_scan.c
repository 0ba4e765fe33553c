#include "node/platform/runtime/layer/volume/written_scan.h"

#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/merge.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/written_disk.h"
#include "node/platform/runtime/layer/volume/written_rules.h"
#include "proto/base/file.h"

#define SCRIPT_HOME "/data/flylight"

enum { OPEN_MAX = 32, START_BYTES = 512, SQLITE_PAGE_BYTES = 512, HEADER_BYTES = 1024 };
enum { DELETED_MAX = 1024 };

/* nftw passes no pointer to its callbacks. */
static struct written_scan scan;
static struct written_set markers;
static struct {
    written_see *see;
    const char *directory;
    int cache_level; /* of the cache that the walk is in; 0: none */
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

static bool has_item(const struct written_set *set, const char *visible, size_t size)
{
    char path[PATH_MAX];
    const struct written_item key = {.path = path};

    (void)snprintf(path, sizeof path, "%.*s", (int)size, visible);
    return set->count > 0 && bsearch(&key, set->items, set->count, sizeof key, by_path) != NULL;
}

static bool includes(const struct written_set *set, const char *visible)
{
    for (const char *slash = visible; slash != NULL; slash = strchr(slash + 1, '/')) {
        if (has_item(set, visible, (size_t)(slash + 1 - visible))) {
            return true;
        }
    }
    return has_item(set, visible, merge_main_file(visible));
}

static bool is_in_database(const char *visible)
{
    return includes(&scan.databases, visible);
}

bool written_scan_includes(const char *visible)
{
    return includes(&scan.files, visible);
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
    if (position->level <= walk.cache_level) {
        walk.cache_level = 0;
    }
    if (walk.cache_level == 0 && type == FTW_D && written_is_cache_directory(visible) &&
        !has_themes(stored)) {
        walk.cache_level = position->level;
    }
    if (is_foreign || is_declared_disposable(visible)) {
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

static void visit(const char *item, written_see *see, bool omits_databases)
{
    char stored[PATH_MAX];

    walk.see = see;
    walk.cache_level = 0;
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

/* `path` begins with a dot, which stands for walk.directory. */
static int visit_merged(const char *path, const struct stat *info, int type, struct FTW *position)
{
    char visible[2 * PATH_MAX];
    char stored[PATH_MAX];
    struct stat own;

    (void)snprintf(visible, sizeof visible, "%s%s", walk.directory,
                   position->level > 0 ? path + 2 : "");
    if (type == FTW_NS || !written_disk_stored(visible, stored)) {
        return FTW_CONTINUE;
    }
    const bool is_omitted = is_in_database(visible) || is_declared_disposable(visible);
    if (type == FTW_D || !is_omitted || lstat(stored, &own) != 0) {
        walk.see(path, visible, info);
    }
    return FTW_CONTINUE;
}

void written_scan_visit(const struct written_set *set, const struct written_item *item,
                        written_see *see)
{
    const int merged =
        set == &scan.files && is_directory(item->path) ? written_disk_open_merged(item->path) : -1;

    if (merged < 0) {
        visit(item->path, see, set == &scan.files);
        return;
    }
    walk.see = see;
    walk.directory = item->path;
    tool_check(fchdir(merged) == 0 &&
                   nftw(".", visit_merged, OPEN_MAX, FTW_PHYS | FTW_ACTIONRETVAL) == 0 &&
                   chdir("/") == 0 && close(merged) == 0,
               item->path);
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

/* overlayfs records only the former path of a renamed directory of the release. */
static bool is_renamed(const char *stored)
{
    return lgetxattr(stored, "trusted.overlay.redirect", NULL, 0) > 0;
}

static void measure_file(const char *stored, const char *visible, const struct stat *info)
{
    if (walk.cache_level == 0) {
        count_file(info);
    } else {
        sum.item->cache_bytes += archived_size(info);
    }
    if (!is_in_database(visible)) {
        sum.archive_bytes += archived_size(info);
        sum.has_own_file = sum.has_own_file || !S_ISDIR(info->st_mode) || is_renamed(stored) ||
                           written_disk_is_new_and_empty(stored, visible);
    }
}

/* --- finding --- */

static bool is_in_last_item(const char *visible)
{
    const struct written_set *files = &scan.files;

    return files->count > 0 && !written_is_within(visible, SCRIPT_HOME) &&
           written_is_within(visible, files->items[files->count - 1].path);
}

static bool has_suitable_parent(const char *visible)
{
    static char unsuited[PATH_MAX];
    char parent[PATH_MAX];

    (void)snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(visible, '/') - visible), visible);
    if (parent[0] != '\0' && strcmp(parent, unsuited) != 0 && written_disk_suits_merge(parent)) {
        return true;
    }
    (void)snprintf(unsuited, sizeof unsuited, "%s", parent);
    return false;
}

/* Adds the topmost directory above the path that has no code, or else the nearest one below the
 * app's root, or else the path itself. */
static void add_data(const char *visible)
{
    const bool is_in_home = written_is_within(visible, SCRIPT_HOME);
    char directory[PATH_MAX] = "";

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
    if (has_suitable_parent(visible)) {
        add(&scan.files, directory, strlen(directory), "/");
        return;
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
    const ssize_t size = fly_file_read(AT_FDCWD, path, FILE_NOFOLLOW | FILE_NONBLOCK | FILE_NOATIME,
                                       start, sizeof start);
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
    visit(sum.item->path, measure_database, false);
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
 * directory is gone. */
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

/* The parent comes first, because it has the deletion of the former name. */
static void look_at_renamed(const char *visible)
{
    char directory[PATH_MAX + 1];

    (void)snprintf(directory, sizeof directory, "%s/", visible);
    if (written_filtered_directory(directory) == 0) {
        add_data(has_suitable_parent(visible) ? visible : directory);
    }
}

/* A file of the release, such as Gemfile.lock, marks nothing. */
static void look_at_marker(const char *visible, const struct stat *info)
{
    if (written_filtered_directory(visible) > 0 || merge_main_file(visible) != strlen(visible) ||
        written_disk_has("mount=", visible) || !written_disk_is_written(visible, info) ||
        written_disk_is_released(visible) || !written_disk_is_among_code(visible)) {
        return;
    }
    if (written_is_installer_lock(visible)) {
        add_data(visible);
    } else {
        add(&markers, visible, strlen(visible), "");
    }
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
    if (type == FTW_D && is_renamed(stored)) {
        look_at_renamed(visible);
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
    if (is_in_last_item(visible)) {
        return FTW_CONTINUE;
    }
    if (written_is_marker(visible, (uint64_t)info->st_size)) {
        look_at_marker(visible, info);
    } else if (written_classify(visible) == WRITTEN_DATA &&
               written_disk_is_written(visible, info)) {
        add_data(visible);
    }
    return FTW_CONTINUE;
}

const struct written_scan *written_scan_run(bool with_markers)
{
    bool has_kept = false;
    size_t at = 0;

    (void)nftw("/", look_at, OPEN_MAX, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
    for (const char *kept; (kept = written_disk_fact("kept=", &at)) != NULL;) {
        add(&scan.files, kept, strlen(kept), "");
        has_kept = true;
    }
    for (size_t i = 0; i < markers.count && (with_markers || scan.files.count > 0); i++) {
        add_data(markers.items[i].path);
    }
    sort(&scan.databases);
    sort(&scan.files);
    sort(&scan.deleted_code);
    sum.archive_bytes = has_kept ? HEADER_BYTES : 0; /* the program may have deleted them */
    for (size_t i = 0; i < scan.files.count; i++) {
        sum.item = &scan.files.items[i];
        visit(sum.item->path, measure_file, false);
    }
    scan.files.archive_bytes = sum.has_own_file || has_kept ? sum.archive_bytes : 0;
    return &scan;
}
