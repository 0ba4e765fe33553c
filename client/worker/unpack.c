#include "client/worker/unpack.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/model/archive.h"

enum { BLOCK_SIZE = 64 << 10, PATH_MAX_BYTES = 2048 };

struct unpacking {
    struct archive *archive;
    int root;
    bool verbatim;    /* see unpack_app_files */
    bool omits_links; /* see unpack_commit */
    uint64_t bytes;
    uint32_t entries;
    const char *path; /* of the current entry */
    struct fly_error *error;
};

/* Where an entry belongs. */
struct place {
    int directory; /* the caller closes it; -1: the entry is omitted, or refused */
    uint32_t depth;
    char name[ARCHIVE_NAME_MAX + 1];
};

static enum fly_status refuse(const struct unpacking *u, const char *why)
{
    return fly_error_set(u->error, FLY_INVALID_ARGUMENT, "the archive's entry '%.160s' %s", u->path,
                         why);
}

static enum fly_status refuse_errno(const struct unpacking *u)
{
    if (errno == ENOTDIR || errno == ELOOP) {
        return refuse(u, "lies below a symlink or a file");
    }
    if (errno == EEXIST) {
        return refuse(u, "occurs twice");
    }
    return fly_error_set(u->error, FLY_UNAVAILABLE, "cannot unpack '%.160s': %s", u->path,
                         strerror(errno));
}

static enum fly_status refuse_damaged(const struct unpacking *u)
{
    return fly_error_set(u->error, FLY_INVALID_ARGUMENT,
                         "the archive is not a complete tar or tar.gz file");
}

static enum fly_status count(struct unpacking *u, uint32_t entries, uint64_t bytes)
{
    if (u->verbatim) {
        return FLY_OK;
    }
    if (bytes > ARCHIVE_SIZE_MAX - u->bytes || entries > ARCHIVE_ENTRIES_MAX - u->entries) {
        return fly_error_set(u->error, FLY_INVALID_ARGUMENT,
                             "the archive unpacks to more than %d MiB or %d files",
                             ARCHIVE_SIZE_MAX >> 20, ARCHIVE_ENTRIES_MAX);
    }
    u->bytes += bytes;
    u->entries += entries;
    return FLY_OK;
}

/* --- paths --- */

/* Makes place->name the place's directory, and creates that directory if necessary. */
static enum fly_status descend(struct unpacking *u, struct place *place)
{
    const int parent = place->directory;
    const bool created = mkdirat(parent, place->name, 0755) == 0;

    if (!created && errno != EEXIST) {
        return refuse_errno(u);
    }
    place->directory = openat(parent, place->name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    const enum fly_status status = place->directory < 0 ? refuse_errno(u) : count(u, created, 0);
    (void)close(parent);
    return status == FLY_OK && ++place->depth >= ARCHIVE_DEPTH_MAX
               ? refuse(u, "is nested too deeply")
               : status;
}

static enum fly_status find_place(struct unpacking *u, const char *path, struct place *place)
{
    enum fly_status status = FLY_OK;
    bool omitted = false;

    *place = (struct place){.directory = -1};
    if (path[0] == '/' || strlen(path) > PATH_MAX_BYTES) {
        return refuse(u, path[0] == '/' ? "has an absolute path" : "has a path that is too long");
    }
    place->directory = fcntl(u->root, F_DUPFD_CLOEXEC, 0);
    for (size_t size = 0; status == FLY_OK && !omitted && *path != '\0';
         path += size + (path[size] == '/')) {
        size = strcspn(path, "/");
        if (size == 0 || (size == 1 && path[0] == '.')) {
            continue;
        }
        if (size > ARCHIVE_NAME_MAX || (size == 2 && memcmp(path, "..", 2) == 0)) {
            status = refuse(u, size == 2 ? "has '..' in its path" : "has a name that is too long");
            break;
        }
        status = place->name[0] != '\0' ? descend(u, place) : FLY_OK;
        memcpy(place->name, path, size);
        place->name[size] = '\0';
        omitted = !u->verbatim && strcmp(place->name, ".git") == 0;
    }
    if (place->directory >= 0 && (status != FLY_OK || omitted || place->name[0] == '\0')) {
        (void)close(place->directory);
        place->directory = -1;
    }
    return status;
}

/* After a name, ".." could climb from wherever another symlink leads. */
static bool link_stays_inside(const char *target, uint32_t depth)
{
    bool named = false;

    if (strlen(target) > ARCHIVE_TARGET_MAX || !archive_link_ok(target, depth)) {
        return false;
    }
    for (size_t size = 0; *target != '\0'; target += size + (target[size] == '/')) {
        size = strcspn(target, "/");
        const bool up = size == 2 && memcmp(target, "..", 2) == 0;
        if (up && named) {
            return false;
        }
        named = named || (!up && size > (target[0] == '.' ? 1U : 0U));
    }
    return true;
}

/* --- entries --- */

static enum fly_status put_file(struct unpacking *u, struct archive_entry *entry,
                                const struct place *place)
{
    static char block[BLOCK_SIZE];
    const mode_t mode = (archive_entry_perm(entry) & S_IXUSR) != 0 ? 0755 : 0644;
    const int fd = openat(place->directory, place->name,
                          O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode);
    enum fly_status status = fd >= 0 ? FLY_OK : refuse_errno(u);

    while (status == FLY_OK) { /* libarchive yields no more than the size that was counted */
        const la_ssize_t size = archive_read_data(u->archive, block, sizeof block);
        if (size <= 0) {
            status = size < 0 ? refuse_damaged(u) : FLY_OK;
            break;
        }
        status = fly_write_all(fd, block, (size_t)size) ? FLY_OK : refuse_errno(u);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return status;
}

static enum fly_status put_hard_link(struct unpacking *u, const char *target,
                                     const struct place *place)
{
    struct place from;
    struct stat info;

    if (find_place(u, target, &from) != FLY_OK || from.directory < 0) {
        return refuse(u, "is a hard link to a file outside the archive");
    }
    enum fly_status status =
        fstatat(from.directory, from.name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
                (u->verbatim || S_ISREG(info.st_mode))
            ? count(u, 0, (uint64_t)info.st_size)
            : refuse(u, "is a hard link, but not to a regular file of the archive");
    if (status == FLY_OK &&
        linkat(from.directory, from.name, place->directory, place->name, 0) != 0) {
        status = refuse_errno(u);
    }
    (void)close(from.directory);
    return status;
}

static enum fly_status put_at(struct unpacking *u, struct archive_entry *entry, struct place *place)
{
    const char *hard_link = archive_entry_hardlink(entry);
    const char *target = archive_entry_symlink(entry);
    const mode_t type = archive_entry_filetype(entry);

    if (u->verbatim && hard_link != NULL && strcmp(hard_link, u->path) == 0) {
        return FLY_OK; /* tar was given the file twice */
    }
    if (u->verbatim) {
        (void)unlinkat(place->directory, place->name, 0);
    }
    if (hard_link != NULL) {
        return put_hard_link(u, hard_link, place);
    }
    if (type == AE_IFREG) {
        return put_file(u, entry, place);
    }
    if (type == AE_IFDIR) {
        u->entries--; /* it counts when it is created */
        return descend(u, place);
    }
    if (type != AE_IFLNK || target == NULL) {
        return refuse(u, "is not a regular file, directory or symlink");
    }
    if (!u->verbatim && !link_stays_inside(target, place->depth)) {
        return u->omits_links ? FLY_OK
                              : refuse(u, "is a symlink that may point outside the archive");
    }
    return symlinkat(target, place->directory, place->name) == 0 ? FLY_OK : refuse_errno(u);
}

/* Omitted entries count too, because skipping them takes time. */
static enum fly_status put_entry(struct unpacking *u, struct archive_entry *entry)
{
    const la_int64_t size = archive_entry_size(entry);
    struct place place = {.directory = -1};

    u->path = archive_entry_pathname(entry);
    if (u->path == NULL || size < 0) {
        return refuse_damaged(u);
    }
    enum fly_status status = count(u, 1, (uint64_t)size + strlen(u->path));
    status = status == FLY_OK ? find_place(u, u->path, &place) : status;
    if (place.directory >= 0) {
        status = put_at(u, entry, &place);
    }
    if (place.directory >= 0) {
        (void)close(place.directory);
    }
    return status;
}

static enum fly_status put_entries(struct unpacking *u, int fd)
{
    enum fly_status status = FLY_OK;

    (void)archive_read_support_filter_gzip(u->archive);
    (void)archive_read_support_format_tar(u->archive);
    if (archive_read_open_fd(u->archive, fd, BLOCK_SIZE) != ARCHIVE_OK) {
        return refuse_damaged(u);
    }
    while (status == FLY_OK) {
        struct archive_entry *entry = NULL;
        const int read = archive_read_next_header(u->archive, &entry);
        if (read == ARCHIVE_EOF) {
            break;
        }
        /* a name that is not ASCII causes a warning, and keeps its bytes */
        status =
            read == ARCHIVE_OK || read == ARCHIVE_WARN ? put_entry(u, entry) : refuse_damaged(u);
    }
    return status;
}

/* Closes u->root. */
static enum fly_status unpack(struct unpacking *u, int fd)
{
    if (u->root < 0) {
        return refuse_errno(u);
    }
    u->archive = archive_read_new();
    FLY_CHECK(u->archive != NULL);
    const enum fly_status status = put_entries(u, fd);
    (void)archive_read_free(u->archive);
    (void)close(u->root);
    return status;
}

static enum fly_status unpack_into(int fd, const char *directory, bool omits_links,
                                   struct fly_error *error)
{
    struct unpacking u = {.omits_links = omits_links, .path = directory, .error = error};

    u.root = mkdir(directory, 0755) == 0 ? open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;
    return unpack(&u, fd);
}

enum fly_status unpack_archive(int fd, const char *directory, struct fly_error *error)
{
    return unpack_into(fd, directory, false, error);
}

enum fly_status unpack_commit(int fd, const char *directory, struct fly_error *error)
{
    return unpack_into(fd, directory, true, error);
}

enum fly_status unpack_app_files(int fd, struct fly_error *error)
{
    struct unpacking u = {.verbatim = true, .path = ".", .error = error};

    u.root = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    return unpack(&u, fd);
}
