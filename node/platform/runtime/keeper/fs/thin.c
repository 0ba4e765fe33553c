#include "node/platform/runtime/keeper/fs/thin.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/host_space.h"
#include "node/platform/runtime/keeper/fs/volume_image.h"
#include "proto/base/disk_space.h"
#include "proto/base/file.h"

enum {
    PATH_SIZE = 64,
    NUMBER_SIZE = 24,
    LINE_SIZE = 96,
    STAT_BLOCK_BYTES = 512,
    DEFAULT_BLOCKS_MAX = 4096,
};

static int open_setting(const struct thin *thin, const char *name, int flags)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "/sys/fs/ext4/loop%" PRIu32 "/%s", thin->loop, name);
    return open(path, flags | O_CLOEXEC);
}

static bool read_setting(const struct thin *thin, const char *name, uint64_t *out)
{
    char text[NUMBER_SIZE] = "";
    const int fd = open_setting(thin, name, O_RDONLY);

    if (fd < 0) {
        return false;
    }
    const bool ok = read(fd, text, sizeof text - 1) > 0;
    (void)close(fd);
    *out = strtoull(text, NULL, 10);
    return ok;
}

static void withhold(struct thin *thin, uint64_t blocks)
{
    if (blocks == thin->withheld_blocks && !thin->shared) {
        return;
    }
    const int fd = open_setting(thin, "reserved_clusters", O_WRONLY);
    if (fd >= 0) {
        if (dprintf(fd, "%" PRIu64, blocks) > 0) {
            thin->withheld_blocks = blocks;
        }
        (void)close(fd);
    }
}

static bool find_loop(const char *mount, uint32_t *out)
{
    char path[PATH_SIZE];
    char target[PATH_MAX] = "";
    struct stat info;

    if (stat(mount, &info) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u", major(info.st_dev),
                   minor(info.st_dev));
    const char *name =
        readlink(path, target, sizeof target - 1) > 0 ? strstr(target, "/loop") : NULL;
    if (name == NULL) {
        errno = ENODEV;
        return false;
    }
    *out = (uint32_t)strtoul(name + strlen("/loop"), NULL, 10);
    return true;
}

bool thin_is_supported(void)
{
    return access("/sys/dev/block", W_OK) == 0; /* containers may mount /sys read-only */
}

bool thin_open(struct thin *thin)
{
    *thin = (struct thin){.image = "disk", .mount = "data"};
    thin->open = find_loop(thin->mount, &thin->loop) &&
                 read_setting(thin, "reserved_clusters", &thin->default_blocks) &&
                 read_setting(thin, "errors_count", &thin->errors);
    thin->withheld_blocks = thin->default_blocks;
    if (thin->open) {
        withhold(thin, 0);
    }
    return thin->open;
}

bool thin_open_shared(struct thin *thin, const char *image, const char *mount)
{
    /* the setting may hold another keeper's value, so the kernel's default is a constant here */
    *thin = (struct thin){.image = image, .shared = true, .default_blocks = DEFAULT_BLOCKS_MAX};
    (void)snprintf(thin->mount, sizeof thin->mount, "%s", mount);
    thin->open = find_loop(mount, &thin->loop) && read_setting(thin, "errors_count", &thin->errors);
    if (thin->open) {
        (void)thin_has_warned(thin);
    }
    return thin->open;
}

bool thin_has_warned(struct thin *thin)
{
    const uint64_t before = thin->warnings;

    return read_setting(thin, "warning_count", &thin->warnings) && thin->warnings > before;
}

bool thin_has_failed(const struct thin *thin)
{
    uint64_t errors = 0;

    return read_setting(thin, "errors_count", &errors) && errors > thin->errors;
}

/* The attribute does not exist, so the attempt changes nothing. */
bool thin_refuses_writes(const struct thin *thin)
{
    return removexattr(thin->mount, "trusted.flylight-probe") != 0 &&
           (errno == EROFS || errno == EIO);
}

/* The first line of a kernel's file; empty if it cannot be read. */
static void read_line(const char *path, char out[static LINE_SIZE])
{
    (void)fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, out, LINE_SIZE);
    out[strcspn(out, "\n")] = '\0';
}

/* The line is "3 transactions (2 requested), ...". */
static uint64_t count_syncs(const struct thin *thin)
{
    char path[PATH_SIZE];
    char line[LINE_SIZE];

    (void)snprintf(path, sizeof path, "/proc/fs/jbd2/loop%" PRIu32 "-8/info", thin->loop);
    read_line(path, line);
    const char *count = strchr(line, '(');
    return count != NULL ? strtoull(count + 1, NULL, 10) : 0;
}

static bool has_pending_io(const struct thin *thin)
{
    char path[PATH_SIZE];
    char line[LINE_SIZE];

    (void)snprintf(path, sizeof path, "/sys/block/loop%" PRIu32 "/inflight", thin->loop);
    read_line(path, line);
    return strpbrk(line, "123456789") != NULL;
}

/* On a full host, a probe would abort the journal itself. */
bool thin_has_unchecked_sync(struct thin *thin)
{
    const uint64_t before = thin->syncs;

    thin->syncs = count_syncs(thin);
    return thin->syncs == before && thin->syncs > thin->checked_syncs && !thin->host_full &&
           !has_pending_io(thin);
}

/* The write opens a transaction, which is committed here: a standby's next round would do that
 * otherwise, and so cause the next probe. */
bool thin_commits_write(const struct thin *thin)
{
    const int fd =
        thin_refuses_writes(thin) ? -1 : open(thin->mount, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
    const bool committed = fd >= 0 && fsync(fd) == 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return committed;
}

bool thin_has_lost_writes(const struct thin *thin)
{
    const int fd = open(thin->mount, O_DIRECTORY | O_RDONLY | O_CLOEXEC);
    const bool lost = fd >= 0 && syncfs(fd) != 0;

    if (fd >= 0) {
        (void)close(fd);
    }
    return lost;
}

/* A build must stop before it leaves apps short of space, or makes the host evict its trash. */
static uint64_t left_by_caches(const char *host_path)
{
    struct statvfs fs;

    return statvfs(host_path, &fs) == 0 ? disk_space_margin((uint64_t)fs.f_blocks * fs.f_frsize)
                                        : 0;
}

/* With a standby, a FUSE mount covers the image, and its daemon may be busy. A copy of the
 * directory's own mount shows the file below. */
static bool stat_image(const char *image, struct statx *out)
{
    const char *slash = strrchr(image, '/');
    char directory[PATH_MAX];

    if (statx(AT_FDCWD, image, AT_STATX_DONT_SYNC, STATX_BLOCKS, out) != 0) {
        return false;
    }
    if (slash == NULL || (out->stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0) {
        return true;
    }
    (void)snprintf(directory, sizeof directory, "%.*s", (int)(slash - image), image);
    const int tree = volume_image_uncover(AT_FDCWD, directory);
    if (tree < 0) {
        return true;
    }
    const bool found = statx(tree, slash + 1, 0, STATX_BLOCKS, out) == 0;
    (void)close(tree);
    return found;
}

int64_t thin_limit(struct thin *thin)
{
    const char *const host_path = "."; /* a volume's image may be a mount point */
    struct host_space host;
    struct statvfs fs;
    struct statx image;

    if (statvfs(thin->mount, &fs) != 0 || !stat_image(thin->image, &image)) {
        return DISK_SPACE_INTERVAL_MAX_MS;
    }
    const uint64_t used = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize;
    const uint64_t stored = (uint64_t)image.stx_blocks * STAT_BLOCK_BYTES;
    const uint64_t unflushed = used > stored ? used - stored : 0;
    host_space_claim(host_path, thin->loop, unflushed, 0);
    if (!host_space_read(host_path, &host)) {
        return DISK_SPACE_INTERVAL_MAX_MS;
    }
    /* A keeper that is late has not published what its VM wrote, but that is within its share. */
    const uint64_t taken = host.share_bytes + (thin->yields ? left_by_caches(host_path) : 0);
    const uint64_t spare = host.spare_bytes > taken ? host.spare_bytes - taken : 0;
    const struct disk_allowance allowance =
        disk_space_allowance(&(struct disk_demand){.spare_bytes = spare,
                                                   .disks = host.disks,
                                                   .used_bytes = used,
                                                   .growing = used > thin->used_bytes});
    const uint64_t allowed_blocks = allowance.bytes / fs.f_frsize;
    const bool limited = fs.f_bfree > thin->default_blocks + allowed_blocks;

    withhold(thin, limited ? fs.f_bfree - allowed_blocks : thin->default_blocks);
    if (allowance.is_share) {
        host_space_claim(host_path, thin->loop, unflushed, allowance.bytes);
    }
    thin->used_bytes = used;
    thin->host_full = limited && allowance.bytes < DISK_SPACE_ALLOWANCE_MIN;
    thin->failed = thin_has_failed(thin);
    return allowance.interval_ms;
}

void thin_release(struct thin *thin)
{
    withhold(thin, 0);
    host_space_release(thin->loop);
}

void thin_trim(const struct thin *thin, int mount_fd)
{
    struct fstrim_range all = {.len = UINT64_MAX, .minlen = 1 << 20};

    if (thin->open && thin->yields) {
        (void)ioctl(mount_fd, FITRIM, &all);
        /* The cache still counts as a disk until the claim expires. Otherwise the other VMs would
         * divide all spare space among themselves while another builder uses the cache. */
        host_space_claim(".", thin->loop, 0, 0);
    }
}
