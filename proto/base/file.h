/*
 * file - reads files up to a bound, and replaces files atomically. This header is not installed.
 *
 * Every function continues after a short transfer or EINTR, so none suits a pipe or a terminal
 * whose wait a signal must end. A failure sets errno. A path is relative to `directory`, which may
 * be AT_FDCWD. Only fly_file_load allocates memory.
 *
 * The rules for symbolic links cover only a path's last component. If a container controls the
 * other components, open the file with openat2, and use the functions for descriptors. Shell.
 */
#ifndef FLY_BASE_FILE_H
#define FLY_BASE_FILE_H

#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* --- descriptors --- */

/* Reads until the file ends or `max` bytes have arrived. Returns the size, or -1. */
ssize_t fly_read_all(int fd, void *out, size_t max);
/* After a failure, the file may contain some of the bytes. */
bool fly_write_all(int fd, const void *bytes, size_t size);
bool fly_write_all_at(int fd, const void *bytes, size_t size, off_t offset);

/* --- reading --- */

enum fly_read_flag {
    FILE_NOFOLLOW = 0,      /* a symbolic link fails with ELOOP */
    FILE_FOLLOW = 1 << 0,   /* a symbolic link is followed */
    FILE_NONBLOCK = 1 << 1, /* a named pipe cannot make the caller wait */
    FILE_NOATIME = 1 << 2,
    FILE_WHOLE = 1 << 3, /* a file that exceeds the bound fails with EFBIG */
};

/* Reads the first `max` bytes. Returns the size, or -1. */
ssize_t fly_file_read(int directory, const char *path, unsigned flags, void *out, size_t max);
/* Reads the first `capacity` - 1 bytes, and appends a NUL. After a failure, the text is empty. */
ssize_t fly_file_read_text(int directory, const char *path, unsigned flags, char *out,
                           size_t capacity);
/* Returns the whole file with a NUL after it, which the caller frees, or NULL. A file of more than
 * `max` bytes fails with EFBIG. `size` may be NULL. */
void *fly_file_load(int directory, const char *path, unsigned flags, size_t max, size_t *size);

/* --- replacing --- */

/* What the file contains if the machine loses power after a successful replacement. */
enum fly_durability {
    FILE_SYNC_ALL,     /* the new content; the file and its directory are synced */
    FILE_SYNC_CONTENT, /* the old or the new content; only the file is synced */
    FILE_SYNC_NONE,    /* possibly a part of the content, or nothing */
};

struct fly_replacement {
    /* The file's path until it is complete. Whatever a killed writer has left there is removed.
     * NULL: an unused name beside the file, for writers that may run at the same time. */
    const char *temporary;
    mode_t mode;
    bool ignore_umask;
    enum fly_durability durability;
};

/* Writes a new file, which belongs to the caller, and renames it to `path`. A symbolic link at
 * either name is replaced, never followed. A failure leaves no temporary file, and leaves the old
 * file in place unless only the directory's sync failed. */
bool fly_file_replace(int directory, const char *path, const void *bytes, size_t size,
                      const struct fly_replacement *how);

#endif
