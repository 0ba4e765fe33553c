#include "node/platform/runtime/keeper/fs/file_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum { MAIN_PART, PARTS = 5, NAME_SIZE = NAME_MAX + 16, ID_MAX = 65535 };

static const char *const suffixes[PARTS] = {"", "-wal", "-shm", "-journal", ".wal"};

static const char *part_name(const char *name, size_t part, char out[static NAME_SIZE])
{
    (void)snprintf(out, NAME_SIZE, "%.255s%s", name, suffixes[part]);
    return out;
}

/* All zero, unless it is a regular file. */
static struct stat look_at(int directory, const char *name, size_t part)
{
    char text[NAME_SIZE];
    struct stat info;

    if (fstatat(directory, part_name(name, part, text), &info, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(info.st_mode)) {
        return (struct stat){0};
    }
    return info;
}

static bool is_same(const struct stat *a, const struct stat *b)
{
    return S_ISREG(a->st_mode) == S_ISREG(b->st_mode) && a->st_size == b->st_size &&
           a->st_mtim.tv_sec == b->st_mtim.tv_sec && a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

uint64_t file_copy_version(int directory, const char *name)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES];
    uint8_t hash[crypto_shorthash_BYTES];
    uint64_t facts[PARTS][4];

    for (size_t part = 0; part < PARTS; part++) {
        const struct stat info = look_at(directory, name, part);
        facts[part][0] = info.st_ino;
        facts[part][1] = (uint64_t)info.st_size;
        facts[part][2] = (uint64_t)info.st_mtim.tv_sec;
        facts[part][3] = (uint64_t)info.st_mtim.tv_nsec;
    }
    (void)crypto_shorthash(hash, (const uint8_t *)facts, sizeof facts, key);
    return fly_load_u64(hash);
}

int64_t file_copy_changed_ns(int directory, const char *name)
{
    int64_t latest_ns = 0;

    for (size_t part = 0; part < PARTS; part++) {
        const struct timespec time = look_at(directory, name, part).st_ctim;
        const int64_t time_ns = time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
        latest_ns = time_ns > latest_ns ? time_ns : latest_ns;
    }
    return S_ISREG(look_at(directory, name, MAIN_PART).st_mode) ? latest_ns : 0;
}

bool file_copy_is_single(int directory, const char *name)
{
    for (size_t part = 0; part < PARTS; part++) {
        if (S_ISREG(look_at(directory, name, part).st_mode) != (part == MAIN_PART)) {
            return false;
        }
    }
    return true;
}

static int open_without_journals(int directory, const char *name)
{
    return file_copy_is_single(directory, name)
               ? openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOATIME | O_CLOEXEC)
               : -1;
}

bool file_copy_is_equal(int directory, const char *name, const char *other)
{
    const int fds[] = {open_without_journals(directory, name),
                       open_without_journals(directory, other)};
    bool equal = fds[0] >= 0 && fds[1] >= 0;
    char blocks[2][BUFSIZ];

    for (ssize_t size = 1; equal && size > 0;) {
        size = read(fds[0], blocks[0], BUFSIZ);
        equal = size >= 0 && read(fds[1], blocks[1], BUFSIZ) == size &&
                memcmp(blocks[0], blocks[1], (size_t)size) == 0;
    }
    for (size_t i = 0; i < 2; i++) {
        if (fds[i] >= 0) {
            (void)close(fds[i]);
        }
    }
    return equal;
}

/* Leaves holes as they are. False: errno. */
static bool copy_contents(int from, int to, off_t size)
{
    for (off_t at = 0; at < size && (at = lseek(from, at, SEEK_DATA)) >= 0;) {
        const off_t hole = lseek(from, at, SEEK_HOLE);
        const ssize_t sent = hole > at && lseek(to, at, SEEK_SET) == at
                                 ? sendfile(to, from, &at, (size_t)(hole - at))
                                 : 0;
        if (sent <= 0) {
            errno = sent == 0 ? EAGAIN : errno;
            return false;
        }
    }
    return ftruncate(to, size) == 0;
}

static uint32_t translate_id(const struct file_copy *copy, uint32_t id)
{
    const bool is_of_vm = id >= copy->from_ids && id - copy->from_ids <= ID_MAX;

    return copy->to_ids + (is_of_vm ? id - copy->from_ids : 0);
}

/* False: errno. */
static bool write_temporary(const struct file_copy *copy, const char *name, int from,
                            const struct stat *info)
{
    const struct timespec times[] = {info->st_atim, info->st_mtim};
    const int to = openat(copy->to, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (to < 0) {
        return false;
    }
    const bool ok =
        copy_contents(from, to, info->st_size) &&
        fchown(to, translate_id(copy, info->st_uid), translate_id(copy, info->st_gid)) == 0 &&
        fchmod(to, info->st_mode & ACCESSPERMS) == 0 && futimens(to, times) == 0 && fsync(to) == 0;
    const int cause = errno;
    (void)close(to);
    errno = cause;
    return ok;
}

static void delete_parts(int directory, const char *name, size_t first)
{
    char text[NAME_SIZE];

    for (size_t part = first; part < PARTS; part++) {
        (void)unlinkat(directory, part_name(name, part, text), 0);
    }
}

bool file_copy_commit(int directory, const char *temporary, const char *name)
{
    char from[NAME_SIZE];
    char to[NAME_SIZE];

    delete_parts(directory, name, MAIN_PART + 1); /* an earlier journal would damage the file */
    for (size_t part = 0; part < PARTS; part++) {
        if (renameat(directory, part_name(temporary, part, from), directory,
                     part_name(name, part, to)) != 0 &&
            (part == MAIN_PART || errno != ENOENT)) {
            return false;
        }
    }
    return fsync(directory) == 0;
}

bool file_copy_link(int directory, const char *name, const char *second)
{
    char from[NAME_SIZE];
    char to[NAME_SIZE];

    for (size_t part = 0; part < PARTS; part++) {
        if (S_ISREG(look_at(directory, name, part).st_mode) &&
            linkat(directory, part_name(name, part, from), directory, part_name(second, part, to),
                   0) != 0) {
            return false;
        }
    }
    return true;
}

/* An open file keeps its contents when the program renames a newer one over it. False: errno. */
static bool copy_parts(const struct file_copy *copy, const char *temporary,
                       int sources[static PARTS])
{
    struct stat before[PARTS] = {{0}};
    char name[NAME_SIZE];

    for (size_t part = 0; part < PARTS; part++) {
        if (!S_ISREG(look_at(copy->from, copy->name, part).st_mode) && part != MAIN_PART) {
            continue;
        }
        sources[part] = openat(copy->from, part_name(copy->name, part, name),
                               O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOATIME | O_CLOEXEC);
        if (sources[part] < 0 || fstat(sources[part], &before[part]) != 0 ||
            !S_ISREG(before[part].st_mode)) {
            errno = sources[part] >= 0 || errno == ENOENT || errno == ELOOP ? EAGAIN : errno;
            return false;
        }
    }
    for (size_t part = 0; part < PARTS; part++) {
        if (sources[part] >= 0 && !write_temporary(copy, part_name(temporary, part, name),
                                                   sources[part], &before[part])) {
            return false;
        }
    }
    for (size_t part = 0; part < PARTS; part++) {
        struct stat after = look_at(copy->from, copy->name, part);
        if ((sources[part] >= 0 && fstat(sources[part], &after) != 0) ||
            !is_same(&before[part], &after)) {
            errno = EAGAIN;
            return false;
        }
    }
    return true;
}

bool file_copy_run(const struct file_copy *copy, const char *temporary)
{
    int sources[PARTS] = {-1, -1, -1, -1, -1};

    file_copy_delete(copy->to, temporary);
    const bool ok = copy_parts(copy, temporary, sources);
    const int cause = errno;
    if (!ok) {
        file_copy_delete(copy->to, temporary);
    }
    for (size_t part = 0; part < PARTS; part++) {
        if (sources[part] >= 0) {
            (void)close(sources[part]);
        }
    }
    errno = cause;
    return ok;
}

void file_copy_delete(int directory, const char *name)
{
    delete_parts(directory, name, MAIN_PART);
}

void file_copy_delete_journals(int directory, const char *name)
{
    delete_parts(directory, name, MAIN_PART + 1);
}
