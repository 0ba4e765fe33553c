#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <sodium.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "client/source/files/context.h"
#include "client/workload/dir.h"
#include "proto/model/archive.h"

struct packing {
    struct dir *dir;
    crypto_generichash_state hash;
    uint32_t entries;
    const struct dir_part *part; /* that is being packed */
    const char *top_name;
    struct fly_error *error;
};

static enum fly_status put(struct packing *p, const void *bytes, size_t size)
{
    (void)crypto_generichash_update(&p->hash, bytes, size);
    p->dir->size += size;
    return fwrite(bytes, 1, size, p->dir->archive) == size
               ? FLY_OK
               : fly_error_set(p->error, FLY_UNAVAILABLE,
                               "cannot write a temporary archive: %s; set $TMPDIR to a directory "
                               "with free space",
                               strerror(errno));
}

static enum fly_status put_entry(struct packing *p, enum archive_kind kind, const char *name,
                                 uint64_t size)
{
    uint8_t head[ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX];

    if (++p->entries > 2 * ARCHIVE_ENTRIES_MAX) {
        return fly_error_set(
            p->error, FLY_INVALID_ARGUMENT,
            "the directory has too many files: the limit is %d, and a subdirectory counts as two; "
            "remove files that the program does not need",
            2 * ARCHIVE_ENTRIES_MAX);
    }
    if (p->dir->size + size > ARCHIVE_SIZE_MAX - sizeof head) {
        return fly_error_set(
            p->error, FLY_INVALID_ARGUMENT,
            "the directory has more than %d MB: remove files that the program does not need",
            ARCHIVE_SIZE_MAX / 1000000);
    }
    return put(p, head, archive_put(kind, name, size, head));
}

static enum fly_status refuse(struct packing *p, const FTSENT *entry, const char *why)
{
    return fly_error_set(p->error, FLY_INVALID_ARGUMENT, "%s %s", entry->fts_path, why);
}

static enum fly_status put_contents(struct packing *p, const FTSENT *entry, int fd, uint64_t size)
{
    char bytes[65536];
    enum fly_status status = FLY_OK;

    while (size > 0 && status == FLY_OK) {
        ssize_t got = read(fd, bytes, size < sizeof bytes ? (size_t)size : sizeof bytes);
        if (got <= 0) {
            return refuse(p, entry, got == 0 ? "was truncated while being read" : strerror(errno));
        }
        status = put(p, bytes, (size_t)got);
        size -= (uint64_t)got;
    }
    return status;
}

static enum fly_status put_file(struct packing *p, const FTSENT *entry, const char *name)
{
    int fd = open(entry->fts_accpath, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0) {
        enum fly_status status =
            fly_error_set(p->error, FLY_UNAVAILABLE, "%s: %s", entry->fts_path, strerror(errno));
        if (fd >= 0) {
            (void)close(fd);
        }
        return status;
    }
    const uint64_t size = (uint64_t)info.st_size;
    enum fly_status status =
        put_entry(p, (info.st_mode & S_IXUSR) != 0 ? ARCHIVE_PROGRAM : ARCHIVE_FILE, name, size);
    status = status == FLY_OK ? put_contents(p, entry, fd, size) : status;
    (void)close(fd);
    return status;
}

static enum fly_status put_link(struct packing *p, const FTSENT *entry)
{
    char target[ARCHIVE_TARGET_MAX + 1];
    ssize_t size = readlink(entry->fts_accpath, target, sizeof target);

    if (size <= 0 || size > ARCHIVE_TARGET_MAX) {
        return refuse(p, entry, "is an unreadable symlink");
    }
    target[size] = '\0';
    if (!archive_link_ok(target, (uint32_t)entry->fts_level - 1)) {
        return refuse(p, entry,
                      "is a symlink that points outside the directory: replace it with a copy");
    }
    enum fly_status status = put_entry(p, ARCHIVE_LINK, entry->fts_name, (uint64_t)size);
    return status == FLY_OK ? put(p, target, (size_t)size) : status;
}

static enum fly_status put_any(void *user, const FTSENT *entry, const char *path)
{
    struct packing *p = user;

    (void)path;
    /* Windows' file systems have such names */
    if (entry->fts_level > 0 && entry->fts_namelen > ARCHIVE_NAME_MAX) {
        return refuse(p, entry, "has a name longer than 255 bytes: rename it");
    }
    switch (entry->fts_info) {
    case FTS_D:
        if (entry->fts_level > ARCHIVE_DEPTH_MAX) {
            return refuse(p, entry, "is nested too deeply");
        }
        return entry->fts_level == 0 ? FLY_OK : put_entry(p, ARCHIVE_FOLDER, entry->fts_name, 0);
    case FTS_DP:
        return entry->fts_level == 0 ? FLY_OK : put_entry(p, ARCHIVE_UP, "", 0);
    case FTS_F:
        return entry->fts_level == 0 ? refuse(p, entry, "is not a directory")
                                     : put_file(p, entry, entry->fts_name);
    case FTS_SL:
        return put_link(p, entry);
    case FTS_SLNONE: /* without an errno */
        return refuse(p, entry, "is a broken symlink");
    case FTS_DNR:
    case FTS_ERR:
    case FTS_NS:
        return fly_error_set(p->error, FLY_UNAVAILABLE, "%s: %s", entry->fts_path,
                             strerror(entry->fts_errno));
    default:
        return refuse(p, entry, "is not a regular file, directory or symlink");
    }
}

/* `rules` apply only to the directory that they were loaded for, and not to a build's output. */
static enum fly_status put_folder(struct packing *p, const char *path, const char *const *without,
                                  const struct context *rules)
{
    struct context context =
        rules != NULL && context_covers(rules, path) ? *rules : (struct context){.root = path};

    context.without = without;
    return context_walk(&context, put_any, p, p->error);
}

static enum fly_status begin(struct packing *p)
{
    struct dir *dir = p->dir;
    const int fd = scratch_file();

    (void)crypto_generichash_init(&p->hash, NULL, 0, sizeof dir->digest);
    dir->size = 0;
    dir->archive = fd >= 0 ? fdopen(fd, "w+") : NULL;
    if (dir->archive == NULL) {
        return fly_error_set(
            p->error, FLY_UNAVAILABLE,
            "cannot write a temporary archive: %s; set $TMPDIR to a directory with free space",
            strerror(errno));
    }
    return FLY_OK;
}

static enum fly_status end(struct packing *p)
{
    const enum fly_status status = put_entry(p, ARCHIVE_UP, "", 0);

    (void)crypto_generichash_final(&p->hash, p->dir->digest, sizeof p->dir->digest);
    if (status == FLY_OK && fflush(p->dir->archive) != 0) {
        return fly_error_set(p->error, FLY_UNAVAILABLE, "cannot write a temporary archive: %s",
                             strerror(errno));
    }
    return status;
}

enum fly_status dir_pack(struct dir *dir, struct fly_error *error)
{
    struct packing p = {.dir = dir, .error = error};
    enum fly_status status = begin(&p);

    status = status == FLY_OK ? put_folder(&p, dir->path, dir->without, dir->context) : status;
    if (status == FLY_OK && dir->with != NULL) {
        status = put_folder(&p, dir->with, NULL, NULL);
    }
    return status == FLY_OK ? end(&p) : status;
}

/* --- archives of several parts --- */

bool dir_can_hold(const FTSENT *entry)
{
    char target[ARCHIVE_TARGET_MAX + 2] = "";

    if (entry->fts_info != FTS_SL) {
        return entry->fts_info != FTS_DEFAULT;
    }
    const ssize_t size = readlink(entry->fts_accpath, target, sizeof target - 1);
    return size > 0 && size <= ARCHIVE_TARGET_MAX &&
           archive_link_ok(target, (uint32_t)entry->fts_level - 1);
}

static enum fly_status end_part_directory(struct packing *p)
{
    const struct dir_part *part = p->part;
    enum fly_status status = FLY_OK;

    if (part->extra_name != NULL) {
        status = put_entry(p, ARCHIVE_FILE, part->extra_name, part->extra.size);
        status = status == FLY_OK ? put(p, part->extra.data, part->extra.size) : status;
    }
    return status == FLY_OK ? put_entry(p, ARCHIVE_UP, "", 0) : status;
}

static enum fly_status put_part_entry(void *user, const FTSENT *entry, const char *path)
{
    struct packing *p = user;

    if (entry->fts_level > 0 || entry->fts_info == FTS_DNR || entry->fts_info == FTS_NS) {
        return dir_can_hold(entry) ? put_any(p, entry, path) : FLY_OK;
    }
    return entry->fts_info == FTS_D    ? put_entry(p, ARCHIVE_FOLDER, p->top_name, 0)
           : entry->fts_info == FTS_DP ? end_part_directory(p)
                                       : put_file(p, entry, p->top_name);
}

static enum fly_status put_part(struct packing *p, const struct dir_part *part)
{
    const struct context context = {.root = part->path, .withheld = part->withheld};
    const bool wraps = part->inner != NULL || (part->path == NULL && part->content == NULL);
    enum fly_status status = wraps ? put_entry(p, ARCHIVE_FOLDER, part->name, 0) : FLY_OK;

    p->part = part;
    p->top_name = part->inner != NULL ? part->inner : part->name;
    if (status == FLY_OK && part->path != NULL) {
        status = context_walk(&context, put_part_entry, p, p->error);
    } else if (status == FLY_OK && part->content != NULL) {
        const size_t size = part->content_size != 0 ? part->content_size : strlen(part->content);
        status = put_entry(p, ARCHIVE_FILE, p->top_name, size);
        status = status == FLY_OK ? put(p, part->content, size) : status;
    }
    return status == FLY_OK && wraps ? end_part_directory(p) : status;
}

enum fly_status dir_pack_parts(struct dir *dir, const struct dir_part *parts, size_t count,
                               struct fly_error *error)
{
    struct packing p = {.dir = dir, .error = error};
    enum fly_status status = begin(&p);

    for (size_t i = 0; i < count && status == FLY_OK; i++) {
        status = put_part(&p, &parts[i]);
    }
    return status == FLY_OK ? end(&p) : status;
}
