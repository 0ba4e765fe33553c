#include "node/agent/unpack.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"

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
}

/* Its modes are the archive's, whatever this process's umask is. False: errno. */
static bool put_entry(struct unpack *u)
{
    const struct archive_reader *r = &u->reader;

    close_file(u);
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

static bool put_data(struct unpack *u)
{
    struct fly_bytes data = u->reader.data;

    while (data.size > 0) {
        ssize_t done = write(u->file, data.data, data.size);
        if (done <= 0) {
            return false;
        }
        data = (struct fly_bytes){data.data + done, data.size - (size_t)done};
    }
    return true;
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
        if (!(step == ARCHIVE_DATA ? put_data(u) : put_entry(u))) {
            return errno == EEXIST ? fly_error_set(error, FLY_INVALID_ARGUMENT,
                                                   "duplicate entry '%s' in the directory archive",
                                                   u->reader.name)
                                   : fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                                                   "cannot write '%s' to the host's disk: %s",
                                                   u->reader.name, strerror(errno));
        }
    }
}
