/*
 * written - reports what a replica has written outside its volumes, and saves it in two entries of
 * the trash: one for its databases, and one for its other files.
 *
 * Both are tar archives. The second has each directory as the replica saw it, and its file
 * CLERK_BASE lists what the release had there. An entry without that file has only the replica's
 * changes. As in overlayfs, the character device 0:0 then stands for a deleted file or directory of
 * the release.
 */
#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "fly/v1/trash.pb-c.h"
#include "node/platform/runtime/layer/volume/clerk.h"
#include "node/platform/runtime/layer/volume/kept_metadata.h"
#include "node/platform/runtime/layer/volume/removed.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/written_disk.h"
#include "node/platform/runtime/layer/volume/written_rest.h"
#include "node/platform/runtime/layer/volume/written_rules.h"
#include "node/platform/runtime/layer/volume/written_scan.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/text.h"
#include "proto/model/mounts.h"

enum { DATABASE_ID, FILES_ID, VM, OWNER, APP, PROCESS, FACTS }; /* the arguments */
enum { DATABASES, FILES, ENTRIES };
enum { DIRECTORIES_MAX = 64, EXAMPLES = 4, TEXT_SIZE = 300, BACKGROUND_NICENESS = 10 };
enum { HEADER_BYTES = 2048 };

static struct {
    struct archive *out;
    char root[PATH_MAX]; /* visible, with a trailing slash */
    uint64_t bytes;
    bool omits_caches;
} saving;

static void *allocate(size_t count, size_t size)
{
    void *memory = calloc(count + 1, size);

    if (memory == NULL) {
        tool_fail("cannot list the written files: out of memory");
    }
    return memory;
}

/* A copy that a terminal may show. */
static char *printable(const char *text, size_t size)
{
    char raw[PATH_MAX];
    char *out = allocate(TEXT_SIZE, 1);

    (void)snprintf(raw, sizeof raw, "%.*s", (int)size, text);
    fly_text_copy(raw, out, TEXT_SIZE, FLY_TEXT_LINE);
    return out;
}

/* --- describing --- */

static Fly__V1__WrittenDirectory *directory_for(Fly__V1__WrittenFiles *files, const char *item)
{
    const char *slash = strrchr(item, '/');
    char *path = printable(item, slash == item ? 1 : (size_t)(slash - item));

    for (size_t i = files->n_directories; slash[1] != '\0' && i > 0; i--) {
        if (strcmp(files->directories[i - 1]->path, path) == 0) {
            free(path);
            return files->directories[i - 1];
        }
    }
    Fly__V1__WrittenDirectory *directory = allocate(1, sizeof *directory);
    fly__v1__written_directory__init(directory);
    directory->path = path;
    directory->has_code = slash[1] == '\0' && written_disk_has_released_code(item);
    directory->names = (char **)allocate(MOUNTS_LINKED_FILES_MAX, sizeof(char *));
    files->directories[files->n_directories++] = directory;
    return directory;
}

static int largest_first(const void *x, const void *y)
{
    const Fly__V1__WrittenDirectory *a = *(Fly__V1__WrittenDirectory *const *)x;
    const Fly__V1__WrittenDirectory *b = *(Fly__V1__WrittenDirectory *const *)y;

    if (a->bytes != b->bytes) {
        return a->bytes > b->bytes ? -1 : 1;
    }
    return strcmp(a->path, b->path);
}

/* A list of names that `apps keep` cannot use must not displace the other directories. */
static void shorten_names(Fly__V1__WrittenDirectory *directory)
{
    if (directory->n_names > EXAMPLES &&
        (directory->file_count > directory->n_names ||
         fly__v1__written_directory__get_packed_size(directory) > TRASH_CONTENTS_BYTES / 2)) {
        directory->n_names = EXAMPLES;
    }
}

static Fly__V1__WrittenFiles describe(const struct written_scan *scan, char **arguments,
                                      bool with_rest)
{
    const struct written_set *set = &scan->files;
    Fly__V1__WrittenFiles files = FLY__V1__WRITTEN_FILES__INIT;

    files.vm = arguments[VM];
    files.process = arguments[PROCESS];
    files.mergeable = true;
    if (with_rest && set->count > 0) {
        written_rest_describe(&files);
    }
    files.deleted_code = (char **)allocate(scan->deleted_code.count, sizeof(char *));
    for (size_t i = 0; i < scan->deleted_code.count && files.n_deleted_code < EXAMPLES; i++) {
        const char *path = scan->deleted_code.items[i].path;
        if (!written_scan_includes(path)) {
            files.deleted_code[files.n_deleted_code++] = printable(path, strlen(path));
        }
    }
    files.directories = (Fly__V1__WrittenDirectory **)allocate(set->count, sizeof(void *));
    for (size_t i = 0; i < set->count; i++) {
        const struct written_item *item = &set->items[i];
        const char *name = strrchr(item->path, '/') + 1;
        Fly__V1__WrittenDirectory *directory = directory_for(&files, item->path);
        directory->bytes += item->bytes;
        directory->cache_bytes += item->cache_bytes;
        directory->file_count += name[0] != '\0' ? 1 : item->file_count;
        if (name[0] != '\0' && directory->n_names < MOUNTS_LINKED_FILES_MAX) {
            directory->names[directory->n_names++] = printable(name, strlen(name));
        }
    }
    for (size_t i = 0; i < files.n_directories; i++) {
        shorten_names(files.directories[i]);
    }
    qsort((void *)files.directories, files.n_directories, sizeof(void *), largest_first);
    while (files.n_directories > DIRECTORIES_MAX ||
           fly__v1__written_files__get_packed_size(&files) > TRASH_CONTENTS_BYTES - PATH_MAX) {
        files.n_directories--;
        files.omitted++;
    }
    return files;
}

static void write_detail(const struct written_set *set, char out[static TRASH_DETAIL_SIZE])
{
    fly_text_copy(set->items[0].path, out, TRASH_DETAIL_SIZE - 40, FLY_TEXT_LINE);
    if (set->count > 1) {
        const size_t used = strlen(out);
        (void)snprintf(out + used, TRASH_DETAIL_SIZE - used, " and %zu more", set->count - 1);
    }
}

static void print_entry(const struct written_set *set, Fly__V1__TrashEntry entry)
{
    Fly__V1__TrashReply reply = FLY__V1__TRASH_REPLY__INIT;
    Fly__V1__TrashEntry *pointer = &entry;
    char detail[TRASH_DETAIL_SIZE];
    uint8_t packed[TRASH_CONTENTS_BYTES];

    if (set->archive_bytes == 0 || entry.id[0] == '\0') {
        return;
    }
    write_detail(set, detail);
    entry.detail = detail;
    entry.bytes = set->archive_bytes;
    reply.entries = &pointer;
    reply.n_entries = 1;
    FLY_CHECK(fly__v1__trash_reply__get_packed_size(&reply) <= sizeof packed);
    tool_write(STDOUT_FILENO, packed, fly__v1__trash_reply__pack(&reply, packed));
}

static void list(char **arguments, bool for_keeping)
{
    Fly__V1__TrashEntry entry = FLY__V1__TRASH_ENTRY__INIT;

    if (!written_disk_enter(arguments + FACTS)) {
        return;
    }
    const struct written_scan *scan = written_scan_run(for_keeping);
    Fly__V1__WrittenFiles files = describe(scan, arguments, for_keeping);
    entry.subject = arguments[OWNER];
    entry.name = arguments[APP];
    entry.process = arguments[PROCESS];
    entry.written = &files;
    entry.id = arguments[DATABASE_ID];
    entry.kind = FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE;
    print_entry(&scan->databases, entry);
    entry.id = arguments[FILES_ID];
    entry.kind = FLY__V1__TRASH_KIND__TRASH_KIND_WRITTEN;
    print_entry(&scan->files, entry);
}

void volume_list_written(char **arguments)
{
    list(arguments, false);
}

void volume_list_keepable(char **arguments)
{
    list(arguments, true);
}

/* --- saving --- */

static const char *name_in_archive(const char *visible)
{
    return strlen(visible) > strlen(saving.root) ? visible + strlen(saving.root) : ".";
}

static void save_deletion(const char *visible)
{
    struct archive_entry *entry = archive_entry_new();

    tool_check(entry != NULL, "cannot archive the written files");
    archive_entry_copy_pathname(entry, name_in_archive(visible));
    archive_entry_set_filetype(entry, AE_IFCHR);
    tool_check(archive_write_header(saving.out, entry) >= ARCHIVE_WARN,
               "cannot archive the written files");
    archive_entry_free(entry);
}

/* Hard links of the release do not count, because a write to one name never changed the others. */
static struct archive_entry *new_entry(const char *stored, const char *visible,
                                       const struct stat *info)
{
    struct archive_entry *entry = archive_entry_new();
    char path[PATH_MAX];
    struct stat own;

    tool_check(entry != NULL, "cannot archive the written files");
    kept_metadata_add_attributes(entry, stored);
    if (S_ISREG(info->st_mode) && info->st_nlink > 1 && written_disk_stored(visible, path) &&
        lstat(path, &own) == 0 && S_ISREG(own.st_mode)) {
        kept_metadata_add_inode(entry, own.st_ino);
    }
    return entry;
}

static void save_file(const char *stored, const char *visible, const struct stat *info)
{
    struct stat own = *info;

    own.st_uid = written_disk_id_in_vm(info->st_uid);
    own.st_gid = written_disk_id_in_vm(info->st_gid);
    if (S_ISREG(own.st_mode) || S_ISDIR(own.st_mode) || S_ISLNK(own.st_mode) ||
        S_ISFIFO(own.st_mode)) {
        removed_archive_add(saving.out, new_entry(stored, visible, info), AT_FDCWD,
                            stored + strspn(stored, "/"), name_in_archive(visible), &own);
    }
}

static bool is_omitted(const char *visible, const struct stat *info)
{
    return saving.omits_caches && S_ISREG(info->st_mode) &&
           written_classify(visible) == WRITTEN_CACHE && !written_disk_is_released(visible);
}

/* An opaque directory hides the release's directory of the same name. */
static void save_change(const char *stored, const char *visible, const struct stat *info)
{
    char opaque = '\0';

    if ((S_ISCHR(info->st_mode) && info->st_rdev == 0) ||
        (S_ISDIR(info->st_mode) && lgetxattr(stored, "trusted.overlay.opaque", &opaque, 1) == 1 &&
         opaque == 'y')) {
        save_deletion(visible);
    }
    if (!is_omitted(visible, info)) {
        save_file(stored, visible, info);
    }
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
static void save_parents(const char *item, size_t from)
{
    char visible[PATH_MAX];
    char stored[PATH_MAX];
    struct stat info;

    for (size_t i = from; item[i] != '\0' && item[i + 1] != '\0'; i++) {
        (void)snprintf(visible, sizeof visible, "%.*s", (int)i + 1, item);
        if (item[i] == '/' && written_disk_stored(visible, stored) && lstat(stored, &info) == 0) {
            save_file(stored, visible, &info);
        }
    }
}

static void measure(const char *stored, const char *visible, const struct stat *info)
{
    (void)stored;
    if (!is_omitted(visible, info)) {
        saving.bytes += HEADER_BYTES + (S_ISREG(info->st_mode) ? (uint64_t)info->st_size : 0);
    }
}

/* The scan has not counted the release's files. */
static uint64_t archive_size(const struct written_set *set)
{
    saving.bytes = 0;
    for (size_t i = 0; i < set->count; i++) {
        written_scan_visit(set, &set->items[i], measure);
    }
    return saving.bytes;
}

static void save_base(const struct written_set *set)
{
    char *bytes = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&bytes, &size);

    for (size_t i = 0; out != NULL && i < set->count; i++) {
        const char *item = set->items[i].path;
        const int directory = item[strlen(item) - 1] == '/' ? written_disk_open_released(item) : -1;
        struct manifest base = {.count = 0};
        if (directory >= 0) {
            manifest_scan(&base, directory);
            tool_check(manifest_write(&base, item, out) && close(directory) == 0, item);
            manifest_fini(&base);
        }
    }
    tool_check(out != NULL && fclose(out) == 0, "cannot list the release's files");
    clerk_write_base(bytes, size);
    free(bytes);
}

/* False: the trash has not taken it. */
static bool save(const struct written_set *set, size_t entry, Fly__V1__WrittenFiles files)
{
    uint8_t contents[TRASH_CONTENTS_BYTES];
    char detail[TRASH_DETAIL_SIZE];
    char id[TRASH_ID_SIZE];

    if (set->archive_bytes == 0) {
        return true;
    }
    const char *first = set->items[0].path;
    const size_t root_size = common_directory(first, set->items[set->count - 1].path);
    (void)snprintf(saving.root, sizeof saving.root, "%.*s", (int)root_size, first);
    write_detail(set, detail);
    files.root = printable(first, root_size);
    const struct fly_bytes packed = {contents, fly__v1__written_files__pack(&files, contents)};
    free(files.root);
    if (!clerk_begin_entry(entry, archive_size(set), detail, packed)) {
        return false;
    }
    saving.out = removed_archive_open();
    for (size_t i = 0; i < set->count; i++) {
        const char *item = set->items[i].path;
        save_parents(item, i > 0 ? common_directory(set->items[i - 1].path, item) : root_size - 1);
        written_scan_visit(set, &set->items[i], entry == FILES ? save_change : save_file);
    }
    removed_archive_close(saving.out);
    if (entry == FILES && written_disk_is_whole()) {
        save_base(set);
    }
    clerk_commit(id);
    return id[0] != '\0';
}

static bool has_kept_paths(char **facts)
{
    for (; *facts != NULL; facts++) {
        if (strncmp(*facts, "kept=", strlen("kept=")) == 0) {
            return true;
        }
    }
    return false;
}

void volume_save_written(char **arguments)
{
    struct trash_entry entries[ENTRIES] = {{.kind = TRASH_DATABASE}, {.kind = TRASH_WRITTEN}};
    const bool is_awaited = has_kept_paths(arguments + FACTS);

    for (size_t i = 0; i < ENTRIES; i++) {
        (void)fly_copy_string(entries[i].id, sizeof entries[i].id, arguments[DATABASE_ID + i]);
        (void)fly_copy_string(entries[i].owner, sizeof entries[i].owner, arguments[OWNER]);
        (void)fly_copy_string(entries[i].name, sizeof entries[i].name, arguments[APP]);
        entries[i].held = is_awaited;
    }
    if (!is_awaited) { /* the replica's successor is starting meanwhile */
        (void)setpriority(PRIO_PROCESS, 0, BACKGROUND_NICENESS);
    }
    clerk_start_for(entries, "../../volumes");
    if (!written_disk_enter(arguments + FACTS)) {
        return;
    }
    const struct written_scan *scan = written_scan_run(false);
    const Fly__V1__WrittenFiles files = describe(scan, arguments, true);
    const bool has_databases = save(&scan->databases, DATABASES, files);
    const bool has_files = save(&scan->files, FILES, files);
    if (!has_files && !is_awaited) { /* a large cache must not cost the data beside it */
        saving.omits_caches = true;
        (void)save(&scan->files, FILES, files);
    }
    if (is_awaited && !(has_databases && has_files)) {
        tool_fail("the host has no space for the files that a volume awaits");
    }
}
