#include "proto/base/file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { NAME_ATTEMPTS = 100, NAME_NUMBERS = 1000000 };

static int open_file(int directory, const char *path, int flags, mode_t mode)
{
    int fd = -1;

    do {
        fd = openat(directory, path, flags | O_CLOEXEC, mode);
    } while (fd < 0 && errno == EINTR);
    return fd;
}

static void close_keeping_errno(int fd)
{
    const int cause = errno;

    (void)close(fd);
    errno = cause;
}

/* --- descriptors --- */

ssize_t fly_read_all(int fd, void *out, size_t max)
{
    size_t done = 0;

    while (done < max) {
        const ssize_t got = read(fd, (char *)out + done, max - done);
        if (got > 0) {
            done += (size_t)got;
        } else if (got == 0) {
            break;
        } else if (errno != EINTR) {
            return -1;
        }
    }
    return (ssize_t)done;
}

/* Without an offset, writes at the descriptor's position. */
static bool write_all(int fd, const char *bytes, size_t size, const off_t *offset)
{
    for (size_t done = 0; done < size;) {
        const ssize_t put = offset != NULL
                                ? pwrite(fd, bytes + done, size - done, *offset + (off_t)done)
                                : write(fd, bytes + done, size - done);
        if (put > 0) {
            done += (size_t)put;
        } else if (put == 0) {
            errno = ENOSPC;
            return false;
        } else if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

bool fly_write_all(int fd, const void *bytes, size_t size)
{
    return write_all(fd, bytes, size, NULL);
}

bool fly_write_all_at(int fd, const void *bytes, size_t size, off_t offset)
{
    return write_all(fd, bytes, size, &offset);
}

/* --- reading --- */

static int open_flags(unsigned flags)
{
    return O_RDONLY | ((flags & FILE_FOLLOW) != 0 ? 0 : O_NOFOLLOW) |
           ((flags & FILE_NONBLOCK) != 0 ? O_NONBLOCK : 0) |
           ((flags & FILE_NOATIME) != 0 ? O_NOATIME : 0);
}

/* fstat cannot tell, because the files of /proc and /sys do not report their size. */
static bool expect_end(int fd)
{
    char next = 0;
    const ssize_t got = fly_read_all(fd, &next, 1);

    if (got > 0) {
        errno = EFBIG;
    }
    return got == 0;
}

ssize_t fly_file_read(int directory, const char *path, unsigned flags, void *out, size_t max)
{
    const int fd = open_file(directory, path, open_flags(flags), 0);

    if (fd < 0) {
        return -1;
    }
    ssize_t size = fly_read_all(fd, out, max);
    if ((flags & FILE_WHOLE) != 0 && size == (ssize_t)max && !expect_end(fd)) {
        size = -1;
    }
    close_keeping_errno(fd);
    return size;
}

ssize_t fly_file_read_text(int directory, const char *path, unsigned flags, char *out,
                           size_t capacity)
{
    const ssize_t size = fly_file_read(directory, path, flags, out, capacity - 1);

    out[size > 0 ? size : 0] = '\0';
    return size;
}

void *fly_file_load(int directory, const char *path, unsigned flags, size_t max, size_t *size)
{
    char *text = malloc(max + 1);

    if (text == NULL) {
        return NULL;
    }
    const ssize_t got = fly_file_read_text(directory, path, flags | FILE_WHOLE, text, max + 1);
    if (got < 0) {
        const int cause = errno;
        free(text);
        errno = cause;
        return NULL;
    }
    if (size != NULL) {
        *size = (size_t)got;
    }
    return text;
}

/* --- replacing --- */

/* With O_EXCL, no link is followed, and no older file passes on its owner or mode. */
static int create(int directory, const char *path, mode_t mode)
{
    return open_file(directory, path, O_WRONLY | O_CREAT | O_EXCL, mode);
}

static int create_named(int directory, const char *path, mode_t mode)
{
    const int fd = create(directory, path, mode);

    if (fd >= 0 || errno != EEXIST) {
        return fd;
    }
    if (unlinkat(directory, path, 0) != 0 && errno != ENOENT) {
        return -1;
    }
    return create(directory, path, mode);
}

static int create_unique(int directory, const char *beside, mode_t mode, char out[static PATH_MAX])
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    for (long attempt = 0; attempt < NAME_ATTEMPTS; attempt++) {
        const long number = (now.tv_nsec + attempt) % NAME_NUMBERS;
        if (snprintf(out, PATH_MAX, "%s.%06ld", beside, number) >= PATH_MAX) {
            errno = ENAMETOOLONG;
            return -1;
        }
        const int fd = create(directory, out, mode);
        if (fd >= 0 || errno != EEXIST) {
            return fd;
        }
    }
    return -1;
}

/* No other error is retried: the kernel may have dropped the data, and then reports success. */
static bool sync_file(int fd)
{
    while (fsync(fd) != 0) {
        if (errno != EINTR) {
            return false;
        }
    }
    return true;
}

static bool sync_parent(int directory, const char *path)
{
    const char *slash = strrchr(path, '/');
    char parent[PATH_MAX] = ".";

    if (slash != NULL) {
        (void)snprintf(parent, sizeof parent, "%.*s/", (int)(slash - path), path);
    } else if (directory != AT_FDCWD) {
        return sync_file(directory);
    }
    const int fd = open_file(directory, parent, O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0) {
        return false;
    }
    const bool synced = sync_file(fd);
    close_keeping_errno(fd);
    return synced;
}

static bool fill_and_close(int fd, const void *bytes, size_t size,
                           const struct fly_replacement *how)
{
    if ((how->ignore_umask && fchmod(fd, how->mode) != 0) || !fly_write_all(fd, bytes, size) ||
        (how->durability != FILE_SYNC_NONE && !sync_file(fd))) {
        close_keeping_errno(fd);
        return false;
    }
    return close(fd) == 0; /* NFS may report a full disk only now */
}

bool fly_file_replace(int directory, const char *path, const void *bytes, size_t size,
                      const struct fly_replacement *how)
{
    char unique[PATH_MAX];
    const char *temporary = how->temporary != NULL ? how->temporary : unique;
    const int fd = how->temporary != NULL ? create_named(directory, how->temporary, how->mode)
                                          : create_unique(directory, path, how->mode, unique);

    if (fd < 0) {
        return false;
    }
    if (!fill_and_close(fd, bytes, size, how) ||
        renameat(directory, temporary, directory, path) != 0) {
        const int cause = errno;
        (void)unlinkat(directory, temporary, 0);
        errno = cause;
        return false;
    }
    return how->durability != FILE_SYNC_ALL || sync_parent(directory, path);
}
