#include "node/platform/runtime/agent/unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/file.h"

/* In or out of a folder. No part of the way is a link: a name that a link has cannot be made. */
static bool enter(struct unpack *u, int from, const char *name)
{
    int to = openat(from, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);

    if (to < 0) {
        return false;
    }
    if (u->at >= 0) {
        (void)close(u->at);
    }
    u->at = to;
    return true;
}

bool unpack_begin(struct unpack *u, int fd)
{
    *u = (struct unpack){.at = -1, .file = -1};
    const int index = openat(fd, ".", O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if (index >= 0) {
        u->index = fdopen(index, "w");
        FLY_CHECK(u->index != NULL);
    }
    return enter(u, fd, ".") && fchmod(u->at, 0755) == 0;
}

static void close_file(struct unpack *u)
{
    if (u->file >= 0) {
        (void)close(u->file);
    }
    u->file = -1;
}

void unpack_end(struct unpack *u)
{
    close_file(u);
    if (u->at >= 0) {
        (void)close(u->at);
    }
    u->at = -1;
    if (u->index != NULL) {
        (void)fclose(u->index);
    }
    u->index = NULL;
}

bool unpack_index_put(FILE *index, enum archive_kind kind, const char *name, uint64_t size,
                      const char *target)
{
    uint8_t head[ARCHIVE_HEAD_SIZE + ARCHIVE_NAME_MAX];
    const size_t head_size = archive_put(kind, name, size, head);

    return fwrite(head, 1, head_size, index) == head_size &&
           (kind != ARCHIVE_LINK || fwrite(target, 1, size, index) == size);
}

bool unpack_keep_index(struct unpack *u, int dir, const char *name)
{
    char path[32];

    if (u->index == NULL) {
        return true;
    }
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(u->index));
    (void)unlinkat(dir, name, 0); /* a crash may have left an incomplete one */
    return fflush(u->index) == 0 && linkat(AT_FDCWD, path, dir, name, AT_SYMLINK_FOLLOW) == 0;
}

/* Its modes are the archive's, whatever this process's umask is. False: errno. */
static bool put_entry(struct unpack *u)
{
    const struct archive_reader *r = &u->reader;
    const uint64_t size = r->kind == ARCHIVE_LINK ? strlen(r->target) : r->left;

    close_file(u);
    if (u->index != NULL && !unpack_index_put(u->index, r->kind, r->name, size, r->target)) {
        return false;
    }
    switch (r->kind) {
    case ARCHIVE_FOLDER:
        return mkdirat(u->at, r->name, 0755) == 0 && enter(u, u->at, r->name) &&
               fchmod(u->at, 0755) == 0;
    case ARCHIVE_UP:
        return r->ended || enter(u, u->at, "..");
    case ARCHIVE_LINK:
        return symlinkat(r->target, u->at, r->name) == 0;
    case ARCHIVE_FILE:
    case ARCHIVE_PROGRAM:
        u->file =
            openat(u->at, r->name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
        return u->file >= 0 && fchmod(u->file, r->kind == ARCHIVE_PROGRAM ? 0755 : 0644) == 0;
    }
    FLY_UNREACHABLE();
}

enum fly_status unpack_take(struct unpack *u, struct fly_bytes bytes, struct fly_error *error)
{
    for (;;) {
        enum archive_step step = archive_next(&u->reader, &bytes, error);
        if (step == ARCHIVE_MORE) {
            return FLY_OK;
        }
        if (step == ARCHIVE_WRONG) {
            return error->status;
        }
        if (!(step == ARCHIVE_DATA
                  ? fly_write_all(u->file, u->reader.data.data, u->reader.data.size)
                  : put_entry(u))) {
            return errno == EEXIST ? fly_error_set(error, FLY_INVALID_ARGUMENT,
                                                   "duplicate entry '%s' in the directory archive",
                                                   u->reader.name)
                                   : fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                                                   "cannot write '%s' to the host's disk: %s",
                                                   u->reader.name, strerror(errno));
        }
    }
}
