#include "client/source/image/files.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client/lib/output/progress.h"
#include "client/lib/scratch.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

enum {
    BLOCK_SIZE = 128 << 10,
    ENTRIES_MAX = 65536,
    NAME_SIZE = 256, /* no name of an image's files is longer */
    JSON_SIZE_MAX = 8 << 20,
};

struct files_entry {
    char *name;
    char *link; /* another one's name: that is the file. NULL: this one is */
    uint64_t offset;
    uint64_t size;
};

static const char damaged[] = "is truncated or damaged: save the image again";

static enum fly_status refuse(struct fly_error *error, const char *why)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s", why);
}

/* `plain`: for its bytes as they are under the compression; else for the entries of a tar archive.
 */
static struct archive *open_reader(int fd, uint64_t offset, bool plain)
{
    struct archive *reader = archive_read_new();

    FLY_CHECK(reader != NULL);
    (void)archive_read_support_filter_gzip(reader);
    (void)archive_read_support_filter_xz(reader);
    (void)archive_read_support_filter_zstd(reader);
    (void)(plain ? archive_read_support_format_raw(reader)
                 : archive_read_support_format_tar(reader));
    (void)lseek(fd, (off_t)offset, SEEK_SET);
    (void)archive_read_open_fd(reader, fd, BLOCK_SIZE); /* the first read fails if this does */
    return reader;
}

static bool next(struct archive *reader, struct archive_entry **entry, int *got)
{
    *got = archive_read_next_header(reader, entry);
    return *got == ARCHIVE_OK || *got == ARCHIVE_WARN;
}

/* Where a symbolic link of that name leads, as a name in the archive: older versions of `docker
 * save` have links between layers that are the same. */
static char *resolve(const char *name, const char *target)
{
    const char *slash = strrchr(name, '/');
    size_t size = slash != NULL ? (size_t)(slash - name) + 1 : 0;
    char out[2 * NAME_SIZE];

    for (; strncmp(target, "../", 3) == 0; target += 3) {
        size -= size > 0 ? 1 : 0;
        while (size > 0 && name[size - 1] != '/') {
            size--;
        }
    }
    (void)snprintf(out, sizeof out, "%.*s%s", (int)size, name, target);
    return strdup(out);
}

static const char *bare(const char *name)
{
    return name != NULL && strncmp(name, "./", 2) == 0 ? name + 2 : name;
}

/* Notes one entry, if it may be a file of an image. */
static void take_entry(struct files *files, struct archive *reader, struct archive_entry *entry)
{
    const char *name = bare(archive_entry_pathname(entry));
    const char *hard = bare(archive_entry_hardlink(entry));
    const char *soft = archive_entry_symlink(entry);
    struct files_entry *one = &files->entries[files->count];

    if (name == NULL || strlen(name) >= NAME_SIZE ||
        (hard == NULL && soft == NULL && archive_entry_filetype(entry) != AE_IFREG)) {
        return;
    }
    *one = (struct files_entry){
        .name = strdup(name),
        .link = hard != NULL   ? strdup(hard)
                : soft != NULL ? resolve(name, soft)
                               : NULL,
        .offset = (uint64_t)archive_filter_bytes(reader, 0), /* its head has been read */
        .size = (uint64_t)archive_entry_size(entry),
    };
    FLY_CHECK(one->name != NULL && (one->link != NULL || (hard == NULL && soft == NULL)));
    files->count++;
}

static enum fly_status list(struct files *files, struct fly_error *error)
{
    struct archive *reader = open_reader(files->fd, 0, false);
    struct archive_entry *entry = NULL;
    enum fly_status status = FLY_OK;
    int got = ARCHIVE_OK;

    files->entries = calloc(ENTRIES_MAX, sizeof *files->entries);
    FLY_CHECK(files->entries != NULL);
    while (status == FLY_OK && next(reader, &entry, &got)) {
        if (files->count == ENTRIES_MAX) {
            status = refuse(error, "has too many files for an image archive");
        } else {
            take_entry(files, reader, entry);
        }
    }
    if (status == FLY_OK && got != ARCHIVE_EOF) {
        status = refuse(error, damaged);
    }
    (void)archive_read_free(reader);
    return status;
}

static enum fly_status no_room(struct fly_error *error)
{
    return fly_error_set(error, FLY_UNAVAILABLE,
                         "cannot be unpacked: %s; set $TMPDIR to a directory with free space",
                         strerror(errno));
}

enum fly_status files_decompress(struct files_part *part, struct fly_error *error)
{
    static uint8_t bytes[BLOCK_SIZE];
    struct archive *reader = open_reader(part->fd, part->offset, true);
    struct archive_entry *entry = NULL;
    enum fly_status status = FLY_OK;
    int fd = scratch_file();
    int got = ARCHIVE_OK;
    ssize_t size = fd >= 0 && next(reader, &entry, &got) ? 1 : 0;
    uint64_t total = 0;

    if (fd < 0) {
        status = no_room(error);
    }
    while (size > 0 && status == FLY_OK) {
        progress_show("unpacking the image", (uint64_t)archive_filter_bytes(reader, -1),
                      part->size);
        size = archive_read_data(reader, bytes, sizeof bytes);
        if (size > 0 && !fly_write_all(fd, bytes, (size_t)size)) {
            status = no_room(error);
        }
        total += size > 0 ? (uint64_t)size : 0;
    }
    progress_end();
    if (size < 0) {
        status = refuse(error, damaged);
    }
    (void)archive_read_free(reader);
    (void)close(part->fd);
    *part = (struct files_part){.fd = fd, .size = total};
    return status;
}

/* What people take for an image, from its first bytes. */
static enum fly_status refuse_other(int fd, struct fly_error *error)
{
    char start[4096];
    ssize_t size = pread(fd, start, sizeof start - 1, 0);

    start[size > 0 ? size : 0] = '\0';
    if (strncmp(start, "PK\003\004", 4) == 0) {
        return refuse(error, "is a zip archive or an office document, not an image: create an "
                             "image file with 'docker save NAME -o FILE'");
    }
    if (strncmp(start, "FROM ", 5) == 0 || strstr(start, "\nFROM ") != NULL) {
        return refuse(error, "is a Dockerfile, not an image: run 'docker build -t NAME .', then "
                             "'docker save NAME -o FILE'");
    }
    return refuse(error, "is not an image: create an image file with 'docker save NAME -o FILE'");
}

static enum fly_status open_archive(struct files *files, uint64_t size, struct fly_error *error)
{
    struct archive *reader = open_reader(files->fd, 0, false);
    struct archive_entry *entry = NULL;
    int got = ARCHIVE_OK;
    bool is_tar = next(reader, &entry, &got);
    bool is_plain = archive_filter_code(reader, 0) == ARCHIVE_FILTER_NONE;

    (void)archive_read_free(reader);
    if (!is_tar) {
        return is_plain ? refuse_other(files->fd, error) : refuse(error, damaged);
    }
    struct files_part whole = {.fd = files->fd, .size = size};
    const enum fly_status status = is_plain ? FLY_OK : files_decompress(&whole, error);
    files->fd = whole.fd;
    return status == FLY_OK ? list(files, error) : status;
}

enum fly_status files_open(struct files *files, const char *path, struct fly_error *error)
{
    struct stat info;

    *files = (struct files){.fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    if (files->fd < 0 || fstat(files->fd, &info) != 0) {
        return fly_error_set(error, errno == ENOENT ? FLY_INVALID_ARGUMENT : FLY_UNAVAILABLE,
                             "cannot be read: %s", strerror(errno));
    }
    files->is_folder = S_ISDIR(info.st_mode);
    if (files->is_folder) {
        return FLY_OK;
    }
    return S_ISREG(info.st_mode)
               ? open_archive(files, (uint64_t)info.st_size, error)
               : refuse(error,
                        "is not a regular file or a directory: save the image to a file first");
}

void files_close(struct files *files)
{
    for (size_t i = 0; i < files->count; i++) {
        free(files->entries[i].name);
        free(files->entries[i].link);
    }
    free(files->entries);
    if (files->fd >= 0) {
        (void)close(files->fd);
    }
    *files = (struct files){.fd = -1};
}

static const struct files_entry *find_entry(const struct files *files, const char *name)
{
    for (size_t i = 0; i < files->count; i++) {
        if (strcmp(files->entries[i].name, name) == 0) {
            return &files->entries[i];
        }
    }
    return NULL;
}

static int open_in_folder(const struct files *files, const char *name)
{
    const struct open_how how = {.flags = O_RDONLY | O_CLOEXEC | O_NONBLOCK,
                                 .resolve = files->inside ? RESOLVE_BENEATH : 0};

    return files->inside ? (int)syscall(SYS_openat2, files->fd, name, &how, sizeof how)
                         : openat(files->fd, name, (int)how.flags);
}

bool files_find(const struct files *files, const char *name, struct files_part *out)
{
    struct stat info;

    *out = (struct files_part){.fd = -1};
    if (files->is_folder) {
        out->fd = open_in_folder(files, name);
        if (out->fd >= 0 && (fstat(out->fd, &info) != 0 || !S_ISREG(info.st_mode))) {
            (void)close(out->fd);
            out->fd = -1;
        }
        out->size = out->fd >= 0 ? (uint64_t)info.st_size : 0;
        return out->fd >= 0;
    }
    const struct files_entry *entry = find_entry(files, name);
    if (entry != NULL && entry->link != NULL) {
        entry = find_entry(files, entry->link);
    }
    if (entry == NULL || entry->link != NULL) {
        return false;
    }
    *out = (struct files_part){
        .fd = fcntl(files->fd, F_DUPFD_CLOEXEC, 0), .offset = entry->offset, .size = entry->size};
    return out->fd >= 0;
}

json_t *files_json(const struct files *files, const char *name, struct fly_error *error)
{
    struct files_part part;
    json_t *value = NULL;

    if (!files_find(files, name, &part)) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT, "lacks %.100s: save the image again",
                            name);
        return NULL;
    }
    char *text = part.size <= JSON_SIZE_MAX ? malloc(part.size + 1) : NULL;
    if (text != NULL && pread(part.fd, text, part.size, (off_t)part.offset) == (ssize_t)part.size) {
        value = json_loadb(text, part.size, 0, NULL);
    }
    if (value == NULL) {
        (void)fly_error_set(error, FLY_INVALID_ARGUMENT,
                            "has a damaged %.100s: save the image again", name);
    }
    free(text);
    (void)close(part.fd);
    return value;
}
