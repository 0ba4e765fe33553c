#include "node/platform/runtime/layer/volume/awaited.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fly/v1/trash.pb-c.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/clerk.h"
#include "node/platform/runtime/layer/volume/kept_metadata.h"
#include "node/platform/runtime/layer/volume/manifest.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/written_rules.h"
#include "node/platform/runtime/trash/store.h"
#include "proto/base/kept_volume.h"
#include "proto/model/mounts.h"

enum { VM, FILES_ID, DATABASE_ID, DIRECTORY, FIRST_NAME }; /* the lines */
enum { LINES_MAX = FIRST_NAME + MOUNTS_LINKED_FILES_MAX };
enum { ARCHIVES = 2, TEXT_SIZE = PATH_MAX + LINES_MAX * (NAME_MAX + 1), BUFFER_BYTES = 256 << 10 };

struct source {
    int archive;
    char root[PATH_MAX];
};

static struct {
    char text[TEXT_SIZE];
    const char *lines[LINES_MAX];
    size_t line_count;
    struct source sources[ARCHIVES];
    size_t source_count;
    size_t applied;
    bool has_root; /* an archive has given the volume's root its owner */
    struct timespec root_time;
    int target;
    bool is_mergeable;
    const char *origin;
    FILE *base; /* CLERK_BASE, or NULL */
} awaited;

/* --- opening --- */

static void open_entry(int trash, const char *id)
{
    uint8_t packed[TRASH_CONTENTS_BYTES];
    char path[TRASH_PATH_SIZE];
    struct trash_entry entry;

    if (!trash_read(trash, id, &entry)) {
        tool_check(errno == ENOENT, "cannot read the trash");
        return;
    }
    struct source *source = &awaited.sources[awaited.source_count++];
    source->archive = openat(trash, trash_path(id, TRASH_DATA, path), O_RDONLY | O_CLOEXEC);
    if (source->archive < 0) {
        tool_fail("the trash entry %s is gone, because the host needed the disk space", id);
    }
    Fly__V1__WrittenFiles *files =
        fly__v1__written_files__unpack(NULL, trash_read_contents(trash, id, packed), packed);
    if (files == NULL || files->root[0] != '/') {
        tool_fail("the trash entry %s is damaged", id);
    }
    (void)snprintf(source->root, sizeof source->root, "%s", files->root);
    awaited.is_mergeable = files->mergeable;
    fly__v1__written_files__free_unpacked(files, NULL);
    const int base = openat(trash, trash_path(id, CLERK_BASE, path), O_RDONLY | O_CLOEXEC);
    if (base >= 0 || errno != ENOENT) {
        awaited.base = base >= 0 ? fdopen(base, "r") : NULL;
        tool_check(awaited.base != NULL, "cannot read the trash");
    }
}

void awaited_open(const char *image, const char *origin)
{
    char path[PATH_MAX];
    char *rest = NULL;

    awaited.origin = origin;
    (void)snprintf(path, sizeof path, "%s", image);
    const int volume = beneath_open_directory(dirname(path));
    const int fd = openat(volume, "awaited", O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) { /* another VM has filled the volume */
        (void)close(volume);
        return;
    }
    const int trash = trash_open(volume, "../../" TRASH_DIRECTORY);
    tool_check(fd >= 0 && trash >= 0, "cannot read the trash");
    (void)tool_read(fd, awaited.text, sizeof awaited.text - 1);
    for (const char *line = strtok_r(awaited.text, "\n", &rest);
         line != NULL && awaited.line_count < LINES_MAX; line = strtok_r(NULL, "\n", &rest)) {
        awaited.lines[awaited.line_count++] = line;
    }
    if (awaited.line_count < FIRST_NAME) {
        tool_fail("the list of the volume's files is damaged");
    }
    open_entry(trash, awaited.lines[FILES_ID]);
    open_entry(trash, awaited.lines[DATABASE_ID]);
    (void)close(trash);
    (void)close(fd);
    (void)close(volume);
}

bool awaited_is_whole(void)
{
    return awaited.base != NULL;
}

/* --- applying --- */

static bool is_named(const char *name)
{
    const size_t size = merge_main_file(name);

    for (size_t i = FIRST_NAME; i < awaited.line_count; i++) {
        if (strlen(awaited.lines[i]) == size && strncmp(awaited.lines[i], name, size) == 0) {
            return true;
        }
    }
    return awaited.line_count == FIRST_NAME;
}

/* The member's path in the volume, without a trailing slash. False: it is not awaited. */
static bool find_target(const struct source *source, const char *member, char out[static PATH_MAX])
{
    const char *directory = awaited.lines[DIRECTORY];
    const bool is_root = strcmp(member, ".") == 0 || strcmp(member, "./") == 0;
    char path[2 * PATH_MAX];

    const int size = snprintf(path, sizeof path, "%s%s", source->root, is_root ? "" : member);
    if (size <= 0 || size >= PATH_MAX || !written_is_within(path, directory)) {
        return false;
    }
    if (path[size - 1] == '/') {
        path[size - 1] = '\0';
    }
    (void)snprintf(out, PATH_MAX, "%.4095s",
                   strlen(path) > strlen(directory) ? path + strlen(directory) : ".");
    return is_named(out);
}

/* Follows no symbolic link. "." empties the working directory. */
static void delete_path(int top, char *path)
{
    char *slash = strrchr(path, '/');

    if (strcmp(path, ".") == 0) {
        beneath_empty_directory();
        return;
    }
    if (slash != NULL) {
        *slash = '\0';
    }
    const int parent = beneath_open(top, slash != NULL ? path : "", O_RDONLY | O_DIRECTORY);
    if (slash != NULL) {
        *slash = '/';
    }
    if (parent >= 0) {
        tool_check(fchdir(parent) == 0, "cannot fill the volume");
        beneath_remove_tree(slash != NULL ? slash + 1 : path);
        tool_check(fchdir(top) == 0 && close(parent) == 0, "cannot fill the volume");
    }
}

/* Single files move into a volume at another path, from where a relative link leads elsewhere. */
static void anchor_link(struct archive_entry *entry)
{
    const char *target = archive_entry_symlink(entry);
    char absolute[2 * PATH_MAX];

    if (awaited.line_count > FIRST_NAME && target != NULL && target[0] != '/') {
        (void)snprintf(absolute, sizeof absolute, "%s%s", awaited.lines[DIRECTORY], target);
        archive_entry_copy_symlink(entry, absolute);
    }
}

static void extract(struct archive *in, struct archive_entry *entry, int top, char *path)
{
    const int flags = ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_TIME |
                      ARCHIVE_EXTRACT_SECURE_NODOTDOT | ARCHIVE_EXTRACT_SECURE_SYMLINKS |
                      ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS | ARCHIVE_EXTRACT_SPARSE;
    const bool is_root = strcmp(path, ".") == 0;

    if (is_root && archive_entry_filetype(entry) == AE_IFDIR) {
        tool_check(fchmod(top, archive_entry_perm(entry)) == 0, "cannot set the volume's mode");
        kept_metadata_set_attributes(entry, awaited.target);
        awaited.root_time =
            (struct timespec){archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)};
    }
    if (archive_entry_filetype(entry) != AE_IFCHR && (is_root || !awaited.has_root)) {
        tool_check(fchown(top, (uid_t)archive_entry_uid(entry), (gid_t)archive_entry_gid(entry)) ==
                       0,
                   "cannot set the volume's owner");
        awaited.has_root = true;
    }
    if (archive_entry_filetype(entry) != AE_IFDIR) { /* it may replace a directory */
        delete_path(top, path);
    }
    archive_entry_copy_pathname(entry, path);
    anchor_link(entry);
    kept_metadata_link(entry);
    if (!is_root && archive_entry_filetype(entry) != AE_IFCHR &&
        archive_read_extract(in, entry, flags) != ARCHIVE_OK) {
        const char *cause = archive_error_string(in);
        tool_fail("cannot write %.60s: %s", path, cause != NULL ? cause : "the volume may be full");
    }
    if (!is_root && archive_entry_xattr_count(entry) > 0) {
        const int fd = beneath_open(top, path, O_RDONLY | O_NONBLOCK);
        tool_check(fd >= 0, path);
        kept_metadata_set_attributes(entry, fd);
        (void)close(fd);
    }
}

static void apply(const struct source *source, int top)
{
    struct archive *in = archive_read_new();
    struct archive_entry *entry = NULL;
    char path[PATH_MAX];
    int result = ARCHIVE_OK;

    tool_check(in != NULL && archive_read_support_format_tar(in) == ARCHIVE_OK &&
                   archive_read_open_fd(in, source->archive, BUFFER_BYTES) == ARCHIVE_OK,
               "cannot read the archive in the trash");
    while ((result = archive_read_next_header(in, &entry)) != ARCHIVE_EOF) {
        if (result < ARCHIVE_WARN || result == ARCHIVE_RETRY ||
            archive_entry_pathname(entry) == NULL) {
            tool_fail("the archive in the trash is damaged");
        }
        if (find_target(source, archive_entry_pathname(entry), path)) {
            extract(in, entry, top, path);
            awaited.applied++;
        }
    }
    tool_check(archive_read_free(in) == ARCHIVE_OK, "cannot fill the volume");
}

/* Without a stored base, the volume has got the files of the release on stdin. */
static void record_base(void)
{
    char *const nothing[] = {NULL};
    struct manifest base = {.count = 0};

    if (awaited.base != NULL) {
        manifest_read(&base, awaited.lines[DIRECTORY], awaited.base);
    } else {
        manifest_scan_release(&base, STDIN_FILENO, nothing);
    }
    manifest_save(&base, KEPT_VOLUME_MANIFEST);
    manifest_fini(&base);
}

void awaited_apply(const char *directory, int target)
{
    if (awaited.line_count == 0) {
        return;
    }
    const int before = beneath_open_directory(".");
    const int top = beneath_open_directory(directory);
    tool_check(fchdir(top) == 0, "cannot fill the volume");
    awaited.target = target;
    awaited.root_time.tv_nsec = UTIME_OMIT;
    for (size_t i = 0; i < awaited.source_count; i++) {
        apply(&awaited.sources[i], top);
    }
    (void)futimens(top, (const struct timespec[]){{.tv_nsec = UTIME_OMIT}, awaited.root_time});
    const bool has_names = awaited.line_count > FIRST_NAME;
    /* A program deletes its lock files when it stops. */
    if (awaited.applied == 0 && !(has_names && awaited_is_whole())) {
        tool_fail("the trash has no files that replica %s wrote to %.100s", awaited.lines[VM],
                  awaited.lines[DIRECTORY]);
    }
    tool_check(fchdir(before) == 0 && close(before) == 0 && close(top) == 0,
               "cannot fill the volume");
    if (awaited.is_mergeable && awaited.origin != NULL) {
        if (!has_names) {
            record_base();
        }
        tool_check(symlink(awaited.origin, KEPT_VOLUME_ORIGIN) == 0 || errno == EEXIST,
                   "cannot fill the volume");
    }
}
