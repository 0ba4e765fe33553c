#include "node/slice/history/history_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/clock_watch.h"
#include "proto/base/file.h"

enum {
    DAY_S = 24 * 3600,
    NAME_SIZE = 34,
    MAGIC_SIZE = 8,
    READ_MAX = 2 * HISTORY_FILE_BYTES + MAGIC_SIZE,
    LOG_ROOM_BYTES = 128 << 20, /* of the disk: its last space is the log's */
};

static const char magic[] = "FLYHIST1";

struct file {
    char name[NAME_SIZE];
    uint64_t incarnation;
    uint64_t first;
    uint64_t size;
    int64_t changed_s;
};

static void name_of(uint64_t incarnation, uint64_t first, char out[static NAME_SIZE])
{
    (void)snprintf(out, NAME_SIZE, "%016" PRIx64 "-%016" PRIx64, incarnation, first);
}

/* The caller's to free. */
static struct file *list_files(DIR *dir, size_t *count)
{
    struct file *files = NULL;
    struct stat st;

    *count = 0;
    for (const struct dirent *e = NULL; (e = readdir(dir)) != NULL;) {
        struct file f = {.incarnation = strtoull(e->d_name, NULL, 16)};
        f.first = strlen(e->d_name) == NAME_SIZE - 1 ? strtoull(e->d_name + 17, NULL, 16) : 0;
        name_of(f.incarnation, f.first, f.name);
        if (strcmp(f.name, e->d_name) != 0 || fstatat(dirfd(dir), f.name, &st, 0) != 0) {
            continue;
        }
        f.size = (uint64_t)st.st_size;
        f.changed_s = st.st_mtime;
        if (*count % 64 == 0) {
            files = realloc(files, (*count + 64) * sizeof *files);
            FLY_CHECK(files != NULL);
        }
        files[(*count)++] = f;
    }
    return files;
}

/* Those of the log that is meant come first, and of them the latest. */
static int newest_first(const void *a, const void *b, void *incarnation)
{
    const struct file *x = a;
    const struct file *y = b;
    const int other =
        (x->incarnation != *(uint64_t *)incarnation) - (y->incarnation != *(uint64_t *)incarnation);

    return other != 0 ? other : (x->first < y->first) - (x->first > y->first);
}

static struct file *list_sorted(DIR *dir, uint64_t incarnation, size_t *count)
{
    struct file *files = list_files(dir, count);

    if (files != NULL) {
        qsort_r(files, *count, sizeof *files, newest_first, &incarnation);
    }
    return files;
}

/* --- writing --- */

/* A file for each day stays whatever the clock says, which may be wrong by years. */
static void drop_old(DIR *dir, uint64_t incarnation)
{
    const struct timeline timeline = clock_watch_timeline();
    size_t count = 0;
    struct file *files = list_sorted(dir, incarnation, &count);
    uint64_t bytes = 0;

    for (size_t i = 0; i < count; i++) {
        const bool old = timeline_age_ms(&timeline, files[i].changed_s * 1000) / 1000 >
                         (int64_t)HISTORY_DAYS * DAY_S;
        bytes += files[i].size;
        if ((old && i >= HISTORY_DAYS) || i >= HISTORY_FILES_MAX || bytes > HISTORY_BYTES_MAX) {
            (void)unlinkat(dirfd(dir), files[i].name, 0);
        }
    }
    free(files);
}

static bool has_room(int fd)
{
    struct statvfs disk;

    if (fstatvfs(fd, &disk) == 0 && (uint64_t)disk.f_bavail * disk.f_frsize < LOG_ROOM_BYTES) {
        errno = ENOSPC;
        return false;
    }
    return true;
}

/* -1: errno. */
static int open_fresh(struct history_writer *w, const char *path, uint64_t first)
{
    char name[NAME_SIZE];
    DIR *dir = mkdir(path, 0700) == 0 || errno == EEXIST ? opendir(path) : NULL;

    if (dir == NULL) {
        return -1;
    }
    drop_old(dir, w->incarnation);
    name_of(w->incarnation, first, name);
    (void)snprintf(w->path, sizeof w->path, "%s/%s", path, name);
    const int fd = has_room(dirfd(dir))
                       ? openat(dirfd(dir), name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600)
                       : -1;
    const int reason = errno;
    (void)fsync(dirfd(dir));
    (void)closedir(dir);
    errno = reason;
    return fd;
}

bool history_files_append(struct history_writer *w, const char *dir, uint64_t incarnation,
                          uint64_t first, uint8_t *blocks, size_t size)
{
    const int64_t now_s = fly_clock_wall_ms() / 1000;
    const bool fresh = w->size == 0 || w->size >= HISTORY_FILE_BYTES ||
                       w->incarnation != incarnation || llabs(now_s - w->begun_s) >= DAY_S;
    const struct iovec parts[] = {{(void *)(uintptr_t)magic, fresh ? MAGIC_SIZE : 0},
                                  {blocks, size}};

    if (fresh) {
        *w = (struct history_writer){.incarnation = incarnation, .begun_s = now_s};
    }
    history_blocks_seal(blocks, size);
    const int fd =
        fresh ? open_fresh(w, dir, first) : open(w->path, O_WRONLY | O_APPEND | O_CLOEXEC);
    const ssize_t written = fd >= 0 ? writev(fd, parts, 2) : -1;
    errno = written >= 0 ? ENOSPC : errno; /* if it was less than all */
    const bool whole = written == (ssize_t)(parts[0].iov_len + size) && fdatasync(fd) == 0;
    const int reason = errno;
    if (fd >= 0) {
        (void)close(fd);
    }
    w->size = whole ? w->size + size : 0; /* nothing is written behind what may be torn */
    errno = reason;
    return whole;
}

/* --- reading --- */

/* Into the beginning of out[READ_MAX]. */
static size_t read_piece(DIR *dir, const struct file *f, uint64_t upto, uint8_t *out,
                         uint64_t *last)
{
    const ssize_t got = fly_file_read(dirfd(dir), f->name, FILE_FOLLOW, out, READ_MAX);

    if (got < MAGIC_SIZE || memcmp(out, magic, MAGIC_SIZE) != 0) {
        return 0;
    }
    const struct fly_bytes all = {out + MAGIC_SIZE, (size_t)got - MAGIC_SIZE};
    const struct fly_bytes piece = history_blocks_cut(all, upto, HISTORY_PIECE_BYTES, last);
    if (piece.size > 0) {
        memmove(out, piece.data, piece.size);
    }
    return piece.size;
}

uint8_t *history_files_read(const char *path, uint64_t incarnation, uint64_t upto, size_t *size,
                            uint64_t *last)
{
    DIR *dir = opendir(path);
    size_t count = 0;

    *size = 0;
    if (dir == NULL) {
        return NULL;
    }
    struct file *files = list_sorted(dir, incarnation, &count);
    uint8_t *bytes = malloc(READ_MAX);
    FLY_CHECK(bytes != NULL);
    for (size_t i = 0; i < count && *size == 0; i++) {
        if (files[i].incarnation == incarnation && files[i].first <= upto) {
            *size = read_piece(dir, &files[i], upto, bytes, last);
        }
    }
    free(files);
    (void)closedir(dir);
    if (*size == 0) {
        free(bytes);
        return NULL;
    }
    return bytes;
}
