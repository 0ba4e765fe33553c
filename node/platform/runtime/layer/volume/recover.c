/*
 * recover - returns the files of an archive in the trash (removed.h) to a volume that programs may
 * be using. It replaces nothing, and a run that was interrupted can be repeated.
 */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/tool.h"
#include "proto/base/file.h"

#define PARTIAL ".flylight-partial"

enum { BUFFER_BYTES = 64 << 10, SHOWN_SIZE = 64 };

struct recovery {
    struct archive *in;
    struct archive_entry *entry;
    int host;
    int data;
    size_t obstructed;
    char first_obstructed[SHOWN_SIZE];
};

static uint8_t buffer[BUFFER_BYTES];

static size_t read_block(const struct recovery *r)
{
    const la_ssize_t size = archive_read_data(r->in, buffer, sizeof buffer);

    if (size < 0) {
        tool_fail("the archive in the trash is damaged");
    }
    return (size_t)size;
}

static bool has_same_contents(const struct recovery *r, int directory, const char *name)
{
    static uint8_t present[BUFFER_BYTES];
    const int fd = beneath_open(directory, name, O_RDONLY | O_NONBLOCK);
    bool same = fd >= 0;

    for (size_t size; same && (size = read_block(r)) > 0;) {
        same = tool_read(fd, present, size) == size && memcmp(present, buffer, size) == 0;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return same;
}

static bool is_same(const struct recovery *r, int directory, const char *name,
                    const struct stat *present)
{
    char target[PATH_MAX] = "";

    if ((present->st_mode & S_IFMT) != archive_entry_filetype(r->entry)) {
        return false;
    }
    if (S_ISLNK(present->st_mode)) {
        return readlinkat(directory, name, target, sizeof target - 1) > 0 &&
               strcmp(target, archive_entry_symlink(r->entry)) == 0;
    }
    return S_ISDIR(present->st_mode) || (present->st_size == archive_entry_size(r->entry) &&
                                         has_same_contents(r, directory, name));
}

static void set_attributes(const struct recovery *r, int fd)
{
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT},
                                     {.tv_sec = archive_entry_mtime(r->entry)}};

    tool_check(fchown(fd, (uid_t)archive_entry_uid(r->entry), (gid_t)archive_entry_gid(r->entry)) ==
                       0 &&
                   fchmod(fd, archive_entry_perm(r->entry)) == 0 && futimens(fd, times) == 0,
               archive_entry_pathname(r->entry));
}

static bool put_file(const struct recovery *r, int directory, const char *name)
{
    tool_need_space(r->host, (uint64_t)archive_entry_size(r->entry));
    (void)unlinkat(directory, PARTIAL, 0);
    const int fd = openat(directory, PARTIAL, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool written = fd >= 0;

    for (size_t size; written && (size = read_block(r)) > 0;) {
        written = fly_write_all(fd, buffer, size);
    }
    if (!written) {
        (void)unlinkat(directory, PARTIAL, 0);
        tool_fail("cannot write %.60s: the volume may be full", archive_entry_pathname(r->entry));
    }
    set_attributes(r, fd);
    (void)close(fd);
    const bool placed = renameat2(directory, PARTIAL, directory, name, RENAME_NOREPLACE) == 0;
    (void)unlinkat(directory, PARTIAL, 0);
    return placed;
}

static bool put_directory(const struct recovery *r, int directory, const char *name)
{
    const int fd = mkdirat(directory, name, 0700) == 0
                       ? beneath_open(directory, name, O_RDONLY | O_DIRECTORY)
                       : -1;

    if (fd >= 0) {
        set_attributes(r, fd);
        (void)close(fd);
    }
    return fd >= 0;
}

/* False: something else has the entry's path. */
static bool put_entry(const struct recovery *r, int directory, const char *name)
{
    struct stat present;

    if (fstatat(directory, name, &present, AT_SYMLINK_NOFOLLOW) == 0) {
        return is_same(r, directory, name, &present);
    }
    if (archive_entry_filetype(r->entry) == AE_IFLNK) {
        return symlinkat(archive_entry_symlink(r->entry), directory, name) == 0 &&
               fchownat(directory, name, (uid_t)archive_entry_uid(r->entry),
                        (gid_t)archive_entry_gid(r->entry), AT_SYMLINK_NOFOLLOW) == 0;
    }
    return archive_entry_filetype(r->entry) == AE_IFDIR ? put_directory(r, directory, name)
                                                        : put_file(r, directory, name);
}

static void recover_entry(struct recovery *r)
{
    const char *whole = archive_entry_pathname(r->entry);
    char path[PATH_MAX];

    if (whole == NULL || whole[0] == '\0') {
        tool_fail("the archive in the trash is damaged");
    }
    const size_t size = strlen(whole);
    (void)snprintf(path, sizeof path, "%.*s", (int)(size - (whole[size - 1] == '/')), whole);
    char *slash = strrchr(path, '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    const int directory = beneath_make_directories(r->data, slash != NULL ? path : "");
    if ((directory < 0 || !put_entry(r, directory, slash != NULL ? slash + 1 : path)) &&
        r->obstructed++ == 0) {
        (void)snprintf(r->first_obstructed, sizeof r->first_obstructed, "%.60s", whole);
    }
    if (directory >= 0) {
        (void)close(directory);
    }
}

void volume_recover(char **arguments)
{
    struct recovery r = {.in = archive_read_new(),
                         .host = beneath_open_directory("."),
                         .data = beneath_open_directory(arguments[0])};
    int result = ARCHIVE_OK;

    tool_check(r.in != NULL && archive_read_support_format_tar(r.in) == ARCHIVE_OK &&
                   archive_read_open_fd(r.in, STDIN_FILENO, BUFFER_BYTES) == ARCHIVE_OK,
               "cannot read the archive in the trash");
    while ((result = archive_read_next_header(r.in, &r.entry)) != ARCHIVE_EOF) {
        if (result < ARCHIVE_WARN || result == ARCHIVE_RETRY) {
            tool_fail("the archive in the trash is damaged");
        }
        recover_entry(&r);
    }
    tool_check(syncfs(r.data) == 0, "cannot write to the volume");
    if (r.obstructed > 0) {
        tool_fail("other files now have %zu of the paths, such as %s; the rest is restored, and "
                  "--name restores all into a new volume",
                  r.obstructed, r.first_obstructed);
    }
}
