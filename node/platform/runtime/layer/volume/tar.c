/*
 * tar - converts between a volume's files and a tar archive. A volume stores user IDs as its VMs
 * see them, so nothing is translated.
 */
#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <locale.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/layer/confine/confine.h"
#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/tool.h"

enum { BUFFER_BYTES = 256 << 10, TAR_BLOCK_BYTES = 512, ID_MAX = 65535 };

static uint8_t buffer[BUFFER_BYTES];

/* A warning is about a name that is not UTF-8, which stays as it is. */
static void check(struct archive *a, int64_t result, const char *path)
{
    const char *text = archive_error_string(a);

    if (result < ARCHIVE_WARN) {
        tool_fail("%.80s: %s", path, text != NULL ? text : "truncated or damaged");
    }
}

static void enter(const char *directory)
{
    const int fd = beneath_open_directory(directory);

    tool_check(fchdir(fd) == 0 && close(fd) == 0 && confine(), "cannot enter the volume");
}

/* --- export --- */

static void send_file(struct archive *disk, struct archive *out, const char *path, int64_t size)
{
    const void *bytes = NULL;
    size_t length = 0;
    la_int64_t offset = 0;
    int64_t sent = 0;

    for (int result = ARCHIVE_OK; result == ARCHIVE_OK;) {
        result = archive_read_data_block(disk, &bytes, &length, &offset);
        check(disk, result == ARCHIVE_WARN ? ARCHIVE_FATAL : result, path);
        const int64_t data_at = result == ARCHIVE_OK ? offset : size;
        while (sent < data_at) { /* the writer expects the holes too, and drops them */
            const size_t gap =
                data_at - sent < BUFFER_BYTES ? (size_t)(data_at - sent) : BUFFER_BYTES;
            check(out, archive_write_data(out, buffer, gap), path);
            sent += (int64_t)gap;
        }
        if (result == ARCHIVE_OK) {
            check(out, archive_write_data(out, bytes, length), path);
            sent += (int64_t)length;
        }
    }
}

static void send_entry(struct archive *disk, struct archive *out,
                       struct archive_entry_linkresolver *links, struct archive_entry *entry)
{
    struct archive_entry *spare = NULL;

    if (archive_entry_filetype(entry) == AE_IFSOCK) {
        return;
    }
    archive_entry_unset_atime(entry);
    archive_entry_unset_ctime(entry);
    archive_entry_linkify(links, &entry, &spare);
    const char *path = archive_entry_pathname(entry);
    check(out, archive_write_header(out, entry), path);
    if (archive_entry_filetype(entry) == AE_IFREG && archive_entry_hardlink(entry) == NULL) {
        send_file(disk, out, path, archive_entry_size(entry));
    }
}

void volume_send_tar(char **arguments)
{
    (void)setlocale(LC_CTYPE, "C.UTF-8"); /* else every other name is marked as binary */
    struct archive *disk = archive_read_disk_new();
    struct archive *out = archive_write_new();
    struct archive_entry_linkresolver *links = archive_entry_linkresolver_new();
    struct archive_entry *entry = NULL;
    int result = ARCHIVE_OK;

    tool_check(disk != NULL && out != NULL && links != NULL, "cannot create the archive");
    check(out, archive_write_set_format_pax_restricted(out), "the archive");
    check(out, archive_write_set_options(out, "xattrheader=SCHILY"), "the archive");
    check(out, archive_write_set_bytes_per_block(out, BUFFER_BYTES), "the archive");
    check(out, archive_write_set_bytes_in_last_block(out, TAR_BLOCK_BYTES), "the archive");
    check(out, archive_write_open_fd(out, STDOUT_FILENO), "the archive");
    archive_entry_linkresolver_set_strategy(links, archive_format(out));
    check(disk, archive_read_disk_set_behavior(disk, ARCHIVE_READDISK_NO_FFLAGS), ".");
    enter(arguments[0]);
    check(disk, archive_read_disk_open(disk, "."), ".");
    while ((result = archive_read_next_header(disk, &entry)) != ARCHIVE_EOF) {
        check(disk, result == ARCHIVE_WARN ? ARCHIVE_FATAL : result, "a file of the volume");
        (void)archive_read_disk_descend(disk);
        send_entry(disk, out, links, entry);
    }
    check(out, archive_write_close(out), "the archive");
}

/* --- import --- */

struct import {
    struct archive *in;
    struct archive *out;
    int host; /* directories on the host's disk, and in the volume */
    int volume;
    uint64_t unchecked_bytes;
};

/* The image may be sparse, so only flushed data shows how much space the host has left. */
static void account(struct import *im, uint64_t bytes)
{
    im->unchecked_bytes += bytes;
    if (im->unchecked_bytes >= TOOL_SPACE_CHECK_BYTES) {
        im->unchecked_bytes = 0;
        tool_check(syncfs(im->volume) == 0, "cannot write to the host's disk");
        tool_need_space(im->host, TOOL_SPACE_CHECK_BYTES);
    }
}

static void check_written(const struct import *im, int64_t result, const char *path)
{
    if (result < ARCHIVE_OK && archive_errno(im->out) == ENOSPC) {
        tool_fail("the files do not fit into the volume: choose a larger --size");
    }
    check(im->out, result < ARCHIVE_OK ? ARCHIVE_FATAL : ARCHIVE_OK, path);
}

/* Keeps the attributes that a VM can set. SELinux labels and the like belong to the old host. */
static void filter_attributes(struct archive_entry *entry)
{
    struct archive_entry *all = archive_entry_clone(entry);
    const char *name = NULL;
    const void *value = NULL;
    size_t size = 0;

    tool_check(all != NULL, "cannot read the archive");
    archive_entry_xattr_clear(entry);
    (void)archive_entry_xattr_reset(all);
    while (archive_entry_xattr_next(all, &name, &value, &size) == ARCHIVE_OK) {
        if (strncmp(name, "user.", strlen("user.")) == 0 ||
            strcmp(name, "security.capability") == 0) {
            archive_entry_xattr_add_entry(entry, name, value, size);
        }
    }
    archive_entry_free(all);
}

static void receive_entry(struct import *im, struct archive_entry *entry)
{
    const char *path = archive_entry_pathname(entry);
    const mode_t type = archive_entry_filetype(entry);
    const void *bytes = NULL;
    size_t length = 0;
    la_int64_t offset = 0;
    int result = ARCHIVE_OK;

    if (path == NULL) {
        tool_fail("the archive has an entry without a name");
    }
    if ((uint64_t)archive_entry_uid(entry) > ID_MAX ||
        (uint64_t)archive_entry_gid(entry) > ID_MAX) {
        tool_fail("%.60s: a VM has only the user and group IDs 0 to %d", path, ID_MAX);
    }
    if (type == AE_IFCHR && archive_entry_rdev(entry) == 0) { /* a deleted file (written.c) */
        return;
    }
    if (type == AE_IFCHR || type == AE_IFBLK) {
        tool_fail("%.60s: a volume cannot hold device files", path);
    }
    if (archive_entry_xattr_count(entry) > 0) {
        filter_attributes(entry);
    }
    account(im, TOOL_BLOCK_BYTES);
    check_written(im, archive_write_header(im->out, entry), path);
    while ((result = archive_read_data_block(im->in, &bytes, &length, &offset)) == ARCHIVE_OK) {
        account(im, length);
        check_written(im, archive_write_data_block(im->out, bytes, length, offset), path);
    }
    check(im->in, result == ARCHIVE_EOF ? ARCHIVE_OK : ARCHIVE_FATAL, path);
    check_written(im, archive_write_finish_entry(im->out), path);
}

static void open_import(struct import *im)
{
    im->in = archive_read_new();
    im->out = archive_write_disk_new();
    tool_check(im->in != NULL && im->out != NULL, "cannot read the archive");
    (void)archive_write_disk_set_options(
        im->out, ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_TIME |
                     ARCHIVE_EXTRACT_ACL | ARCHIVE_EXTRACT_XATTR | ARCHIVE_EXTRACT_SECURE_NODOTDOT);
    (void)archive_read_support_format_tar(im->in);
    (void)archive_read_support_filter_gzip(im->in);
    (void)archive_read_support_filter_zstd(im->in);
    (void)archive_read_support_filter_xz(im->in);
    (void)archive_read_support_filter_bzip2(im->in);
}

void volume_receive_tar(char **arguments)
{
    struct import im = {.host = beneath_open_directory("."),
                        .volume = beneath_open_directory(arguments[0])};
    struct archive_entry *entry = NULL;
    int result = ARCHIVE_OK;

    open_import(&im);
    tool_need_space(im.host, TOOL_SPACE_CHECK_BYTES);
    enter(arguments[0]);
    check(im.in, archive_read_open_fd(im.in, STDIN_FILENO, BUFFER_BYTES),
          "the input is not a tar archive");
    while ((result = archive_read_next_header(im.in, &entry)) != ARCHIVE_EOF) {
        check(im.in, result == ARCHIVE_RETRY ? ARCHIVE_FATAL : result, "the archive is damaged");
        receive_entry(&im, entry);
    }
    /* the library also accepts an archive that was cut between two entries */
    if (archive_filter_bytes(im.in, 0) - archive_read_header_position(im.in) < TAR_BLOCK_BYTES) {
        tool_fail("the archive is truncated");
    }
    while (tool_read(STDIN_FILENO, buffer, sizeof buffer) > 0) { /* padding */
    }
    check_written(&im, archive_write_close(im.out), ".");
    tool_check(syncfs(im.volume) == 0, "cannot write to the host's disk");
}
