/*
 * databases - finds the databases that a replica has written to its own disk, and saves them in the
 * trash. The disk is at `data` (node/runtime/keeper/fs/visit.h), and the replica may still be
 * running.
 */
#include <archive.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fly/v1/trash.pb-c.h"
#include "node/runtime/layer/confine/confine.h"
#include "node/runtime/layer/volume/clerk.h"
#include "node/runtime/layer/volume/merge.h"
#include "node/runtime/layer/volume/removed.h"
#include "node/runtime/layer/volume/tool.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/text.h"

enum { ID, OWNER, APP, PROCESS, IDS, LAYOUT }; /* the arguments */
enum {
    OPEN_MAX = 32,
    START_BYTES = 512,
    SQLITE_PAGE_BYTES = 512,
    ENTRY_BYTES = 1024,
    ID_MAX = 65535
};

/* nftw passes no pointer to its callbacks. */
static struct {
    const char *layout;
    uint32_t ids;
    struct timespec since; /* older files came with the release, or from its installation */
    char **paths;          /* of main files, and of directories with a slash at the end */
    size_t count;
    bool written;
    uint64_t bytes;
    struct archive *out;
    size_t prefix; /* the length of what the archive omits from each path */
} scan;

static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* The path under which the user knows a file of the disk. */
static void visible_path(const char *path, char out[static PATH_MAX])
{
    static const struct {
        const char *layout, *stored, *visible;
    } places[] = {
        {"image", "/upper/", "/"},
        {"shared", "/upper/", "/app/"},
        {"shared", "/home/", "/data/"},
        {"plain", "/flylight/app/", "/app/"},
    };
    char whole[PATH_MAX];

    (void)snprintf(whole, sizeof whole, "/data%.4000s", path);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(places); i++) {
        const char *rest = after(path, places[i].stored);
        if (rest != NULL && strcmp(places[i].layout, scan.layout) == 0) {
            (void)snprintf(whole, sizeof whole, "%s%.4000s", places[i].visible, rest);
        }
    }
    fly_text_copy(whole, out, PATH_MAX, FLY_TEXT_LINE);
}

/* --- finding --- */

static int measure(const char *path, const struct stat *info, int type, struct FTW *position)
{
    const struct timespec at = info->st_mtim;

    (void)path;
    (void)position;
    scan.bytes += ENTRY_BYTES;
    if (type == FTW_F && S_ISREG(info->st_mode) && info->st_size > 0) {
        scan.bytes += (uint64_t)info->st_size;
        scan.written = scan.written || at.tv_sec > scan.since.tv_sec ||
                       (at.tv_sec == scan.since.tv_sec && at.tv_nsec >= scan.since.tv_nsec);
    }
    return 0;
}

/* Visits all files of one database: a directory, or a main file and its logs. */
static void visit(const char *database,
                  int (*see)(const char *, const struct stat *, int, struct FTW *))
{
    char path[PATH_MAX];
    struct stat info;

    if (database[strlen(database) - 1] == '/') {
        (void)nftw(database, see, OPEN_MAX, FTW_PHYS | FTW_MOUNT);
        return;
    }
    if (lstat(database, &info) == 0) {
        (void)see(database, &info, FTW_F, NULL);
    }
    for (const char *const *suffix = merge_companions; *suffix != NULL; suffix++) {
        (void)snprintf(path, sizeof path, "%s%s", database, *suffix);
        if (lstat(path, &info) == 0) {
            (void)see(path, &info, FTW_F, NULL);
        }
    }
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

static void add_if_written(const char *path, const char *end)
{
    const uint64_t before = scan.bytes;
    char *whole = NULL;

    tool_check(asprintf(&whole, "%s%s", path, end) > 0, "cannot list the databases");
    scan.written = false;
    visit(whole, measure);
    if (!scan.written) {
        scan.bytes = before;
        free(whole);
        return;
    }
    scan.paths = reallocarray(scan.paths, scan.count + 1, sizeof scan.paths[0]);
    tool_check(scan.paths != NULL, "cannot list the databases");
    scan.paths[scan.count++] = whole;
}

/* Package managers keep indexes in caches, and overlayfs its temporary files in `work`. */
static bool is_disposable(const char *path, const char *name)
{
    return strcmp(name, ".cache") == 0 || strcmp(path, "/upper/var/cache") == 0 ||
           (strcmp(path, "/work") == 0 && strcmp(scan.layout, "plain") != 0);
}

static int look_at(const char *path, const struct stat *info, int type, struct FTW *position)
{
    if (strlen(path) > PATH_MAX / 2 ||
        (type == FTW_D && is_disposable(path, path + position->base))) {
        return type == FTW_D ? FTW_SKIP_SUBTREE : FTW_CONTINUE;
    }
    if (type == FTW_D && is_database_directory(path)) {
        add_if_written(path, position->level > 0 ? "/" : "");
        return FTW_SKIP_SUBTREE;
    }
    if (type == FTW_F && S_ISREG(info->st_mode) && merge_main_file(path) == strlen(path) &&
        is_database_file(path, info)) {
        add_if_written(path, "");
    }
    return FTW_CONTINUE;
}

/* A deployed directory's start script writes `vm` when it has installed the app. */
static struct timespec first_start(void)
{
    struct statx root;
    struct stat info;

    if (lstat("/flylight/vm", &info) == 0) {
        return info.st_mtim;
    }
    if (statx(AT_FDCWD, "/", 0, STATX_BTIME, &root) == 0 && (root.stx_mask & STATX_BTIME) != 0) {
        return (struct timespec){.tv_sec = root.stx_btime.tv_sec};
    }
    return (struct timespec){.tv_sec = 0};
}

static int by_path(const void *x, const void *y)
{
    return strcmp(*(char *const *)x, *(char *const *)y);
}

/* False: the replica has written none. */
static bool find(char **arguments, char detail[static TRASH_DETAIL_SIZE])
{
    char first[PATH_MAX];

    scan.layout = arguments[LAYOUT];
    scan.ids = (uint32_t)strtoul(arguments[IDS], NULL, 10);
    if (chdir("data") != 0) {
        tool_check(errno == ENOENT, "cannot enter the VM's disk");
        return false;
    }
    tool_check(confine(), "cannot enter the VM's disk");
    scan.since = first_start();
    (void)nftw("/", look_at, OPEN_MAX, FTW_PHYS | FTW_MOUNT | FTW_ACTIONRETVAL);
    if (scan.count == 0) {
        return false;
    }
    qsort(scan.paths, scan.count, sizeof scan.paths[0], by_path);
    visible_path(scan.paths[0], first);
    first[TRASH_DETAIL_SIZE - 40] = '\0';
    fly_text_copy(first, detail, TRASH_DETAIL_SIZE, FLY_TEXT_LINE);
    if (scan.count > 1) {
        const size_t used = strlen(detail);
        (void)snprintf(detail + used, TRASH_DETAIL_SIZE - used, " and %zu more", scan.count - 1);
    }
    return true;
}

void volume_list_databases(char **arguments)
{
    Fly__V1__TrashReply reply = FLY__V1__TRASH_REPLY__INIT;
    Fly__V1__TrashEntry entry = FLY__V1__TRASH_ENTRY__INIT;
    Fly__V1__TrashEntry *pointer = &entry;
    char detail[TRASH_DETAIL_SIZE];
    uint8_t packed[ENTRY_BYTES];

    if (!find(arguments, detail)) {
        return;
    }
    entry.id = arguments[ID];
    entry.kind = FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE;
    entry.subject = arguments[OWNER];
    entry.name = arguments[APP];
    entry.process = arguments[PROCESS];
    entry.detail = detail;
    entry.bytes = scan.bytes;
    reply.entries = &pointer;
    reply.n_entries = 1;
    FLY_CHECK(fly__v1__trash_reply__get_packed_size(&reply) <= sizeof packed);
    tool_write(STDOUT_FILENO, packed, fly__v1__trash_reply__pack(&reply, packed));
}

/* --- saving --- */

static uint32_t id_in_vm(uint32_t id)
{
    return id >= scan.ids && id - scan.ids <= ID_MAX ? id - scan.ids : 0;
}

static int save(const char *path, const struct stat *info, int type, struct FTW *position)
{
    struct stat own = *info;

    (void)position;
    own.st_uid = id_in_vm(info->st_uid);
    own.st_gid = id_in_vm(info->st_gid);
    if (type != FTW_NS && (S_ISREG(own.st_mode) || S_ISDIR(own.st_mode) || S_ISLNK(own.st_mode))) {
        removed_archive_add(scan.out, AT_FDCWD, path[1] != '\0' ? path + 1 : ".",
                            strlen(path) > scan.prefix ? path + scan.prefix : ".", &own);
    }
    return 0;
}

/* The length of the directory that both paths are in, with its last slash. */
static size_t common_directory(const char *a, const char *b)
{
    size_t size = 0;

    for (size_t i = 0; a[i] != '\0' && a[i] == b[i]; i++) {
        size = a[i] == '/' ? i + 1 : size;
    }
    return size;
}

/* A program that is not root needs to own the directories too. Those shorter than `from` are saved
 * already. */
static void save_parents(const char *database, size_t from)
{
    char path[PATH_MAX];
    struct stat info;

    for (size_t i = from; database[i] != '\0' && database[i + 1] != '\0'; i++) {
        if (database[i] == '/') {
            (void)snprintf(path, sizeof path, "%.*s", (int)i + 1, database);
            tool_check(lstat(path, &info) == 0, path);
            (void)save(path, &info, FTW_D, NULL);
        }
    }
}

void volume_save_databases(char **arguments)
{
    struct trash_entry entry = {.kind = TRASH_DATABASE};
    char detail[TRASH_DETAIL_SIZE];
    char id[TRASH_ID_SIZE];

    (void)fly_copy_string(entry.id, sizeof entry.id, arguments[ID]);
    (void)fly_copy_string(entry.owner, sizeof entry.owner, arguments[OWNER]);
    (void)fly_copy_string(entry.name, sizeof entry.name, arguments[APP]);
    clerk_start_for(&entry, "../../volumes");
    if (!find(arguments, detail) || !clerk_begin(scan.bytes, detail)) {
        return;
    }
    scan.prefix = common_directory(scan.paths[0], scan.paths[scan.count - 1]);
    scan.out = removed_archive_open();
    for (size_t i = 0; i < scan.count; i++) {
        save_parents(scan.paths[i],
                     i > 0 ? common_directory(scan.paths[i - 1], scan.paths[i]) : scan.prefix - 1);
        visit(scan.paths[i], save);
    }
    removed_archive_close(scan.out);
    clerk_commit(id);
}
