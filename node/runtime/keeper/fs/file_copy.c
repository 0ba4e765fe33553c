#include "node/runtime/keeper/fs/file_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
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

/* Each VM has its own, because a release command shares the volume with a replica. */
static const char *temporary_name(const struct file_copy *copy, size_t part,
                                  char out[static NAME_SIZE])
{
    (void)snprintf(out, NAME_SIZE, ".flylight-copy-%u%s", copy->from_ids, suffixes[part]);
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
static bool write_temporary(const struct file_copy *copy, size_t part, int from,
                            const struct stat *info)
{
    const struct timespec times[] = {info->st_atim, info->st_mtim};
    char name[NAME_SIZE];
    const int to = openat(copy->to, temporary_name(copy, part, name),
                          O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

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

/* The journal of an earlier version would damage the new one. False: errno. */
static bool commit(const struct file_copy *copy, const int sources[static PARTS])
{
    char temporary[NAME_SIZE];
    char name[NAME_SIZE];

    delete_parts(copy->to, copy->name, MAIN_PART + 1);
    for (size_t part = 0; part < PARTS; part++) {
        if (sources[part] >= 0 && renameat(copy->to, temporary_name(copy, part, temporary),
                                           copy->to, part_name(copy->name, part, name)) != 0) {
            return false;
        }
    }
    return fsync(copy->to) == 0;
}

/* An open file keeps its contents when the program renames a newer one over it. False: errno. */
static bool copy_parts(const struct file_copy *copy, int sources[static PARTS])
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
        if (sources[part] >= 0 && !write_temporary(copy, part, sources[part], &before[part])) {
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
    return commit(copy, sources);
}

bool file_copy_run(const struct file_copy *copy)
{
    int sources[PARTS] = {-1, -1, -1, -1, -1};
    char temporary[NAME_SIZE];

    (void)temporary_name(copy, MAIN_PART, temporary);
    delete_parts(copy->to, temporary, MAIN_PART);
    const bool ok = copy_parts(copy, sources);
    const int cause = errno;
    delete_parts(copy->to, temporary, MAIN_PART);
    for (size_t part = 0; part < PARTS; part++) {
        if (sources[part] >= 0) {
            (void)close(sources[part]);
        }
    }
    errno = cause;
    return ok;
}

void file_copy_delete_journals(int directory, const char *name)
{
    delete_parts(directory, name, MAIN_PART + 1);
}
