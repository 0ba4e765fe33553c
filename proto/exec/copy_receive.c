/* copy_receive - stores a stream (copy.h) at a destination. The sender may be hostile. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/exec/copy.h"

enum { TEMPORARY_SIZE = 48 };

static const char invalid_stream[] = "the sender sent an invalid entry";
static const char special_file[] = "a file cannot replace this socket, named pipe or device";

struct attributes {
    mode_t mode;
    struct timespec times[2];
};

struct receiver {
    struct copy *copy;
    mode_t allowed_bits;
    unsigned temporaries;
    bool overwrote; /* a file that is a mount point */
    struct level {
        int fd;
        bool is_new; /* an existing directory keeps its attributes */
        struct attributes attributes;
        size_t path_size;
    } open[COPY_DEPTH_MAX];
    size_t depth;
};

static bool fail_with_errno(struct copy *c)
{
    c->is_read_only = errno == EROFS;
    return copy_fail(c, strerror(errno));
}

static struct attributes attributes_of(const struct receiver *r)
{
    const struct copy_record *record = &r->copy->record;

    return (struct attributes){record->mode & r->allowed_bits,
                               {{.tv_nsec = UTIME_OMIT}, {.tv_sec = (time_t)record->time_s}}};
}

/* Some file systems store neither attribute. */
static void set_attributes(int fd, const struct attributes *attributes)
{
    (void)fchmod(fd, attributes->mode);
    (void)futimens(fd, attributes->times);
}

/* --- files and links --- */

/* Creates a link to `target`, or else a file. Returns the file's descriptor, 0 for a link, or -1.
 */
static int create_temporary(struct receiver *r, int parent, const char *target,
                            char name[static TEMPORARY_SIZE])
{
    int result = -1;

    do {
        (void)snprintf(name, TEMPORARY_SIZE, ".flyrpc-cp-%d-%u", getpid(), r->temporaries++);
        result = target != NULL
                     ? symlinkat(target, parent, name)
                     : openat(parent, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    } while (result < 0 && errno == EEXIST);
    return result;
}

static bool receive_data(struct copy *c, int fd)
{
    while (copy_get(c)) {
        if (c->record.kind != COPY_DATA) {
            return c->record.kind == COPY_END || copy_fail(c, invalid_stream);
        }
        for (size_t at = 0; at < c->record.size;) {
            const ssize_t put = write(fd, c->record.data + at, c->record.size - at);
            if (put < 0) {
                return fail_with_errno(c);
            }
            at += (size_t)put;
        }
        c->bytes += c->record.size;
    }
    return false;
}

/* Closes `fd`. A replaced file keeps its owner, so that its program can still write to it, and
 * stays closed to a group or to others who had no access. */
static bool fill_file(struct receiver *r, int fd, const struct stat *old)
{
    struct attributes attributes = attributes_of(r);
    const bool replaces = S_ISREG(old->st_mode);
    bool ok = receive_data(r->copy, fd);

    if (replaces) {
        attributes.mode &= (mode_t) ~(((old->st_mode & S_IRWXG) == 0 ? S_IRWXG : 0) |
                                      ((old->st_mode & S_IRWXO) == 0 ? S_IRWXO : 0));
    }
    if (ok) {
        set_attributes(fd, &attributes);
    }
    if (ok && replaces && (old->st_uid != geteuid() || old->st_gid != getegid())) {
        (void)!fchown(fd, old->st_uid, old->st_gid);
    }
    /* Syncing each new file of a large tree would take minutes. */
    if (ok && (replaces || r->depth == 0) && fsync(fd) != 0 && errno != EINVAL) {
        ok = fail_with_errno(r->copy);
    }
    return close(fd) == 0 ? ok : ok && fail_with_errno(r->copy);
}

/* Reserves the space first, so that a full disk leaves the old contents. False: see errno. */
static bool copy_contents(int from, int to)
{
    struct stat info;
    off_t at = 0;

    if (fstat(from, &info) != 0 ||
        (info.st_size > 0 && fallocate(to, FALLOC_FL_KEEP_SIZE, 0, info.st_size) != 0 &&
         errno != EOPNOTSUPP)) {
        return false;
    }
    while (at < info.st_size) {
        errno = EIO;
        if (sendfile(to, from, &at, (size_t)(info.st_size - at)) <= 0) {
            return false;
        }
    }
    return ftruncate(to, at) == 0 && fsync(to) == 0;
}

/* No file can be renamed over a mount point, such as a single file in a service's `volumes`. */
static bool overwrite(struct receiver *r, int parent, const char *temporary, const char *name)
{
    const int to = openat(parent, name, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    const int from = to >= 0 ? openat(parent, temporary, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1;

    r->overwrote = (from >= 0 && copy_contents(from, to)) || fail_with_errno(r->copy);
    if (from >= 0) {
        (void)close(from);
    }
    if (to >= 0) {
        (void)close(to);
    }
    return r->overwrote;
}

static bool receive_leaf(struct receiver *r, int parent, const char *name)
{
    struct copy *c = r->copy;
    const bool is_link = c->record.kind == COPY_LINK;
    const char *target = is_link ? copy_second_text(&c->record) : NULL;
    char temporary[TEMPORARY_SIZE];
    struct stat old = {0};

    if (is_link && target == NULL) {
        return copy_fail(c, invalid_stream);
    }
    if (fstatat(parent, name, &old, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISREG(old.st_mode) &&
        !S_ISLNK(old.st_mode)) {
        return copy_fail(c, S_ISDIR(old.st_mode) ? "a file cannot replace this directory"
                                                 : special_file);
    }
    const int fd = create_temporary(r, parent, target, temporary);
    if (fd < 0) {
        return fail_with_errno(c);
    }
    const bool complete = is_link || fill_file(r, fd, &old);
    const bool renamed = complete && renameat(parent, temporary, parent, name) == 0;
    const bool ok =
        renamed || (complete && (errno == EBUSY && !is_link ? overwrite(r, parent, temporary, name)
                                                            : fail_with_errno(c)));
    if (!renamed) {
        (void)unlinkat(parent, temporary, 0);
    }
    c->files += ok;
    return ok;
}

/* --- directories --- */

static bool begin_directory(struct receiver *r, int parent, const char *name)
{
    struct level level = {.attributes = attributes_of(r), .path_size = strlen(r->copy->path)};

    if (r->depth == COPY_DEPTH_MAX) {
        return copy_fail(r->copy, "directories are nested too deeply");
    }
    level.is_new = mkdirat(parent, name, level.attributes.mode | S_IRWXU) == 0;
    if (!level.is_new && errno != EEXIST) {
        return fail_with_errno(r->copy);
    }
    level.fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (level.fd < 0) {
        return errno == ENOTDIR || errno == ELOOP
                   ? copy_fail(r->copy, "a directory cannot replace this file or link")
                   : fail_with_errno(r->copy);
    }
    r->open[r->depth++] = level;
    return true;
}

static bool receive_entry(struct receiver *r, int parent, const char *name)
{
    const uint8_t kind = r->copy->record.kind;

    return kind == COPY_DIRECTORY                   ? begin_directory(r, parent, name)
           : kind == COPY_FILE || kind == COPY_LINK ? receive_leaf(r, parent, name)
                                                    : copy_fail(r->copy, invalid_stream);
}

static bool is_component(const char *name)
{
    return name[0] != '\0' && strlen(name) <= NAME_MAX && strchr(name, '/') == NULL &&
           strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

static bool receive_next(struct receiver *r)
{
    struct copy *c = r->copy;
    const struct level *level = &r->open[r->depth - 1];
    char name[NAME_MAX + 1];

    copy_enter(c, level->path_size, "");
    if (!copy_get(c)) {
        return false;
    }
    if (c->record.kind == COPY_END) {
        if (level->is_new) {
            set_attributes(level->fd, &level->attributes);
        }
        (void)close(level->fd);
        r->depth--;
        return true;
    }
    if (!is_component(c->record.data)) {
        return copy_fail(c, invalid_stream);
    }
    memcpy(name, c->record.data, strlen(c->record.data) + 1);
    copy_enter(c, level->path_size, name);
    return receive_entry(r, level->fd, name);
}

/* --- the root --- */

static bool receive_root_in(struct receiver *r, const char *directory, const char *name)
{
    const int parent = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat info;

    if (parent < 0) {
        return errno == ENOENT ? copy_fail(r->copy, "its parent directory does not exist")
                               : fail_with_errno(r->copy);
    }
    const bool ok = receive_entry(r, parent, name);
    if (r->overwrote ? fstatat(parent, name, &info, AT_SYMLINK_NOFOLLOW) == 0
                     : fstat(r->depth > 0 ? r->open[0].fd : parent, &info) == 0) {
        r->copy->device = info.st_dev;
    }
    (void)close(parent);
    return ok;
}

static bool receive_root(struct receiver *r, const struct copy_destination *to)
{
    struct copy *c = r->copy;
    const bool is_directory = c->record.kind == COPY_DIRECTORY;
    const size_t size = strlen(to->path);
    char directory[PATH_MAX];
    char name[COPY_PATH_SIZE];
    struct stat info;

    if (to->name[0] == '\0' ? !is_directory : !is_component(to->name)) {
        return copy_fail(c, invalid_stream);
    }
    const bool exists = stat(to->path, &info) == 0;
    if (!exists && (errno != ENOENT || size == 0)) {
        return fail_with_errno(c);
    }
    if (exists && S_ISDIR(info.st_mode)) {
        copy_enter(c, strlen(c->path), to->name);
        return receive_root_in(r, to->path, to->name[0] != '\0' ? to->name : ".");
    }
    if (!is_directory && to->path[size - 1] == '/') {
        return copy_fail(c, "the directory does not exist");
    }
    if (exists && !S_ISREG(info.st_mode)) { /* also behind a link, as /dev/stdout is */
        return copy_fail(c, special_file);
    }
    if (!exists || !to->trusts_sender || realpath(to->path, directory) == NULL) {
        (void)snprintf(directory, sizeof directory, "%s", to->path);
    }
    copy_source_name(directory, name);
    return name[0] != '\0' ? receive_root_in(r, dirname(directory), name)
                           : copy_fail(c, "the directory does not exist");
}

bool copy_receive(struct copy *c, const struct copy_destination *to)
{
    struct receiver r = {.copy = c, .allowed_bits = to->trusts_sender ? ALLPERMS : ACCESSPERMS};

    copy_enter(c, 0, to->path);
    bool ok = copy_get(c) && receive_root(&r, to);
    while (ok && r.depth > 0) {
        ok = receive_next(&r);
    }
    while (r.depth > 0) {
        (void)close(r.open[--r.depth].fd);
    }
    return ok;
}
