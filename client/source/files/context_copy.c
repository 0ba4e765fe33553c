/* context_copy - a directory with only the included files, so that every builder sees the same. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/source/files/context.h"

struct copying {
    const char *to;
    struct fly_error *error;
};

static bool copy_attributes(const FTSENT *entry, const char *to, mode_t extra)
{
    const struct timespec times[] = {entry->fts_statp->st_atim, entry->fts_statp->st_mtim};

    return chmod(to, (entry->fts_statp->st_mode & ALLPERMS) | extra) == 0 &&
           utimensat(AT_FDCWD, to, times, 0) == 0;
}

static bool copy_file(const FTSENT *entry, const char *to)
{
    const int in = open(entry->fts_accpath, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (in < 0) {
        return false;
    }
    const int out = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t sent = out >= 0 ? 1 : -1;

    while (sent > 0) {
        sent = sendfile(out, in, NULL, 1 << 30);
    }
    (void)close(in);
    return out >= 0 && close(out) == 0 && sent == 0 && copy_attributes(entry, to, 0);
}

static bool copy_symlink(const FTSENT *entry, const char *to)
{
    char target[PATH_MAX] = "";

    return readlink(entry->fts_accpath, target, sizeof target - 1) > 0 && symlink(target, to) == 0;
}

/* False: see errno. */
static bool copy_to(const FTSENT *entry, const char *to)
{
    switch (entry->fts_info) {
    case FTS_D:
        return mkdir(to, 0700) == 0;
    case FTS_DP:
        return copy_attributes(entry, to, S_IRWXU); /* the copy must stay removable */
    case FTS_F:
        return link(entry->fts_accpath, to) == 0 || copy_file(entry, to);
    case FTS_SL:
    case FTS_SLNONE:
        return copy_symlink(entry, to);
    case FTS_DEFAULT: /* sockets and devices are of no use in an image */
        return true;
    default:
        errno = entry->fts_errno;
        return false;
    }
}

static enum fly_status copy_entry(void *user, const FTSENT *entry, const char *path)
{
    const struct copying *c = user;
    char to[2 * PATH_MAX];

    (void)snprintf(to, sizeof to, "%s/%s", c->to, path);
    if (copy_to(entry, to)) {
        return FLY_OK;
    }
    return fly_error_set(
        c->error, FLY_UNAVAILABLE, "cannot copy %.150s into the build context: %s; %s",
        entry->fts_path, strerror(errno),
        errno == ENOSPC ? "set $TMPDIR to a directory with free space"
                        : "list it in .dockerignore if the build does not need it");
}

enum fly_status context_copy(const struct context *context, const char *to, struct fly_error *error)
{
    struct copying copying = {to, error};

    return context_walk(context, copy_entry, &copying, error);
}
