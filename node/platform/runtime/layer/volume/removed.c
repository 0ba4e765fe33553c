#include "node/platform/runtime/layer/volume/removed.h"

#include <archive.h>
#include <archive_entry.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/beneath.h"
#include "node/platform/runtime/layer/volume/clerk.h"
#include "node/platform/runtime/layer/volume/tool.h"

enum { TAR_BLOCK_BYTES = 512 };

/* Whether the plan's entry removes something, which `info` then describes. A new directory removes
 * the file that had its path. */
static bool is_removed(int data, const struct manifest_entry *e, struct stat *info)
{
    const bool displaces = e->action == MERGE_WRITE && e->version.kind == MERGE_DIRECTORY;
    const int fd = e->action == MERGE_REMOVE || displaces
                       ? beneath_open(data, e->path, O_PATH | O_NOFOLLOW)
                       : -1;

    if (fd < 0) {
        return false;
    }
    tool_check(fstat(fd, info) == 0 && close(fd) == 0, e->path);
    return S_ISREG(info->st_mode) || S_ISLNK(info->st_mode) ||
           (S_ISDIR(info->st_mode) && !displaces);
}

static la_ssize_t send_block(struct archive *out, void *user, const void *bytes, size_t size)
{
    (void)out;
    (void)user;
    clerk_write(bytes, size);
    return (la_ssize_t)size;
}

static void check(struct archive *out, la_ssize_t result)
{
    if (result < ARCHIVE_WARN) {
        tool_fail("cannot archive the removed files: %s", archive_error_string(out));
    }
}

void removed_archive_add(struct archive *out, struct archive_entry *entry, int data,
                         const char *path, const char *name, const struct stat *info)
{
    static uint8_t buffer[CLERK_PACKET_BYTES];
    const bool is_file = S_ISREG(info->st_mode);
    const int fd = beneath_open(data, path, is_file ? O_RDONLY | O_NONBLOCK : O_PATH | O_NOFOLLOW);
    char target[PATH_MAX] = "";

    tool_check(fd >= 0 && entry != NULL, path);
    archive_entry_copy_stat(entry, info);
    archive_entry_unset_atime(entry);
    archive_entry_unset_ctime(entry);
    archive_entry_copy_pathname(entry, name);
    if (S_ISLNK(info->st_mode)) {
        tool_check(readlinkat(fd, "", target, sizeof target - 1) > 0, path);
        archive_entry_copy_symlink(entry, target);
    }
    check(out, archive_write_header(out, entry));
    for (size_t size; is_file && (size = tool_read(fd, buffer, sizeof buffer)) > 0;) {
        check(out, archive_write_data(out, buffer, size));
    }
    archive_entry_free(entry);
    (void)close(fd);
}

struct archive *removed_archive_open(void)
{
    struct archive *out = archive_write_new();

    tool_check(out != NULL, "cannot archive the removed files");
    check(out, archive_write_set_format_pax(out));
    /* for names in any encoding */
    check(out, archive_write_set_options(out, "hdrcharset=BINARY,xattrheader=LIBARCHIVE"));
    check(out, archive_write_set_bytes_per_block(out, CLERK_PACKET_BYTES));
    check(out, archive_write_set_bytes_in_last_block(out, TAR_BLOCK_BYTES));
    check(out, archive_write_open(out, NULL, NULL, send_block, NULL));
    return out;
}

void removed_archive_close(struct archive *out)
{
    check(out, archive_write_close(out));
    (void)archive_write_free(out);
}

/* A plan has a directory after its contents, and the archive needs it before them. */
static void archive_all(int data, const struct manifest *plan)
{
    struct archive *out = removed_archive_open();
    struct stat info;

    for (size_t i = plan->count; i-- > 0;) {
        const char *path = plan->entries[i].path;
        if (is_removed(data, &plan->entries[i], &info)) {
            removed_archive_add(out, archive_entry_new(), data, path, path, &info);
        }
    }
    removed_archive_close(out);
}

void removed_save(int data, const struct manifest *plan, struct report *report)
{
    char detail[TRASH_DETAIL_SIZE];
    struct stat info;
    uint64_t bytes = 0;

    for (size_t i = plan->count; i-- > 0;) {
        if (!is_removed(data, &plan->entries[i], &info)) {
            continue;
        }
        bytes += 4 * TAR_BLOCK_BYTES + (S_ISREG(info.st_mode) ? (uint64_t)info.st_size : 0);
        if (!S_ISDIR(info.st_mode)) {
            report_removed(report, plan->entries[i].path);
        }
    }
    if (report->removed_count == 0) {
        return;
    }
    if (report->removed_count == 1) {
        (void)snprintf(detail, sizeof detail, "%.100s", report->removed[0]);
    } else {
        (void)snprintf(detail, sizeof detail, "%.100s and %u more", report->removed[0],
                       report->removed_count - 1);
    }
    if (clerk_begin(bytes, detail)) {
        archive_all(data, plan);
        clerk_commit(report->trash_id);
    }
}
