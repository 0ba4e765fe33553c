#include "node/platform/runtime/keeper/fs/host_space.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/disk_space.h"

#define TABLE "/run/flylight-disk-claims"

enum {
    CLAIMS_MAX = 8192,
    CLAIMS_PER_READ = 256,
    CLAIM_MS = 6 * DISK_SPACE_INTERVAL_MAX_MS,
};

/* Indexed by the number of the loop device, so each entry has one writer. */
struct claim {
    uint64_t device; /* of the host's file system */
    uint64_t bytes;
    uint64_t share_bytes;
    int64_t expires_ms; /* since boot */
};

static uint64_t sum_claims(uint64_t device, struct host_space *out)
{
    struct claim claims[CLAIMS_PER_READ];
    const int table = open(TABLE, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    const int64_t now_ms = fly_clock_boot_ms();
    uint64_t bytes = 0;
    ssize_t size = 0;

    if (table < 0) {
        return 0;
    }
    while ((size = read(table, claims, sizeof claims)) > 0) {
        for (size_t i = 0; i < (size_t)size / sizeof claims[0]; i++) {
            /* a later expiry is from a previous boot, where /run is not a tmpfs */
            if (claims[i].device == device && claims[i].expires_ms > now_ms &&
                claims[i].expires_ms - now_ms <= CLAIM_MS + DISK_SPACE_INTERVAL_MAX_MS) {
                bytes += claims[i].bytes;
                out->share_bytes += claims[i].share_bytes;
                out->disks++;
            }
        }
    }
    (void)close(table);
    return bytes;
}

bool host_space_read(const char *path, struct host_space *out)
{
    struct statvfs fs;
    struct stat info;

    *out = (struct host_space){.disks = 0};
    if (stat(path, &info) != 0 || statvfs(path, &fs) != 0) {
        return false;
    }
    out->total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
    out->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    out->reserve_bytes = disk_space_reserve(out->total_bytes);
    out->lacks_inodes = disk_space_lacks_inodes(fs.f_files, fs.f_favail);
    const uint64_t taken = out->reserve_bytes + sum_claims(info.st_dev, out);
    out->spare_bytes = out->free_bytes > taken ? out->free_bytes - taken : 0;
    return true;
}

bool host_space_is_low(const struct host_space *space, uint64_t reclaimable_bytes)
{
    const uint64_t reserved_bytes =
        space->free_bytes < space->reserve_bytes ? space->free_bytes : space->reserve_bytes;

    return disk_space_is_low(space->total_bytes,
                             reserved_bytes + space->spare_bytes + reclaimable_bytes);
}

static void put_claim(uint32_t loop, const struct claim *claim)
{
    const int table = open(TABLE, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

    if (table >= 0) {
        (void)!pwrite(table, claim, sizeof *claim, (off_t)(loop % CLAIMS_MAX * sizeof *claim));
        (void)close(table);
    }
}

void host_space_claim(const char *path, uint32_t loop, uint64_t bytes, uint64_t share_bytes)
{
    struct stat info;

    if (stat(path, &info) == 0) {
        put_claim(loop, &(struct claim){.device = info.st_dev,
                                        .bytes = bytes,
                                        .share_bytes = share_bytes,
                                        .expires_ms = fly_clock_boot_ms() + CLAIM_MS});
    }
}

void host_space_release(uint32_t loop)
{
    put_claim(loop, &(struct claim){.expires_ms = 0});
}
