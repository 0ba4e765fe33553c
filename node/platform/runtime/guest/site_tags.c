#include "node/platform/runtime/guest/site_tags.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/fnv.h"

enum {
    HASHED_BYTES_MAX = 4 << 20, /* all other visitors wait while the server reads a file */
    KNOWN_TAGS = 2039,
    READ_BYTES = 16384,
};

/* Any change of a file, as in a volume, changes one of these numbers. */
struct version {
    uint64_t device;
    uint64_t inode;
    int64_t size;
    int64_t changed_s;
    int64_t changed_ns;
};

static struct known_tag {
    struct version version;
    uint64_t hash;
} known_tags[KNOWN_TAGS];

/* Only the site's owner writes the files, so the hash need not resist an attacker. */
static bool hash_content(int fd, off_t size, uint64_t *hash)
{
    uint8_t bytes[READ_BYTES];

    *hash = FLY_FNV64_BASIS;
    for (off_t at = 0; at < size;) {
        const ssize_t count = pread(fd, bytes, sizeof bytes, at);
        if (count <= 0) {
            return false;
        }
        *hash = fly_fnv64(*hash, bytes, (size_t)count);
        at += count;
    }
    return true;
}

/* The release is mounted read-only at the current directory, and each volume is another mount. */
static bool is_in_release(int fd)
{
    struct statx file;
    struct statx top;
    struct statvfs mount;

    return statx(fd, "", AT_EMPTY_PATH, STATX_MNT_ID, &file) == 0 &&
           statx(AT_FDCWD, ".", 0, STATX_MNT_ID, &top) == 0 &&
           (file.stx_mask & STATX_MNT_ID) != 0 && file.stx_mnt_id == top.stx_mnt_id &&
           fstatvfs(fd, &mount) == 0 && (mount.f_flag & ST_RDONLY) != 0;
}

/* The request's path would not do, because it may pass a symbolic link in a volume. */
static bool hash_place(int fd, uint64_t *hash)
{
    const char *digest = getenv("FLY_SITE_DIGEST");
    char link[32];
    char path[PATH_MAX];

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t size =
        digest != NULL && is_in_release(fd) ? readlink(link, path, sizeof path) : 0;
    if (size > 0) {
        *hash = fly_fnv64(fly_fnv64(FLY_FNV64_BASIS, digest, strlen(digest)), path, (size_t)size);
    }
    return size > 0;
}

/* The replicas that share a volume are on one host, so they agree on a version too. */
static uint64_t hash_version(int fd, const struct stat *info)
{
    const struct version version = {info->st_dev, info->st_ino, info->st_size, info->st_ctim.tv_sec,
                                    info->st_ctim.tv_nsec};
    struct known_tag *known = &known_tags[info->st_ino % KNOWN_TAGS];
    struct timespec now = {0};

    if (memcmp(&known->version, &version, sizeof version) == 0) {
        return known->hash;
    }
    /* A second write within one tick of the clock would leave the version as it is. */
    (void)clock_gettime(CLOCK_REALTIME_COARSE, &now);
    const bool is_settled = now.tv_sec != version.changed_s;
    const bool is_same_tick = !is_settled && now.tv_nsec <= version.changed_ns;
    known->version = is_settled ? version : (struct version){.size = -1};
    if (info->st_size > HASHED_BYTES_MAX || !hash_content(fd, info->st_size, &known->hash)) {
        known->hash = fly_fnv64(FLY_FNV64_BASIS, &version, sizeof version);
        if (is_same_tick && clock_gettime(CLOCK_MONOTONIC, &now) == 0) {
            known->hash = fly_fnv64(known->hash, &now, sizeof now);
        }
    }
    return known->hash;
}

void site_tag_make(int fd, const struct stat *info, char out[static SITE_TAG_SIZE])
{
    uint64_t hash = 0;

    if (info->st_size <= HASHED_BYTES_MAX || !hash_place(fd, &hash)) {
        hash = hash_version(fd, info);
    }
    (void)snprintf(out, SITE_TAG_SIZE, "\"%" PRIx64 "-%016" PRIx64 "\"", (uint64_t)info->st_size,
                   hash);
}

bool site_tag_is_listed(const char *list, const char *tag, bool accepts_weak)
{
    for (const char *at = strstr(list, tag); at != NULL; at = strstr(at + 1, tag)) {
        if (accepts_weak || at == list || at[-1] != '/') {
            return true;
        }
    }
    return strcmp(list, "*") == 0;
}
