#include "node/platform/runtime/layer/volume/source.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "node/platform/runtime/layer/volume/tool.h"
#include "node/platform/runtime/layer/volume/trackers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/file.h"

/* linux/fs.h conflicts with sys/mount.h */
#define FREEZE _IOWR('X', 119, int)
#define THAW _IOWR('X', 120, int)

enum {
    LOCK_MS = 600000,
    HOLD_MS = 5000,
    POLL_MS = 5,
    TICK_POLLS = 10,
    TEXT_SIZE = 256,
    ZFS_MAGIC = 0x2fc12fc1,
};

static bool read_text(int directory, const char *path, char *out, size_t max)
{
    return fly_file_read_text(directory, path, FILE_FOLLOW, out, max) > 0;
}

void source_open(struct source *s, const char *name)
{
    const int64_t until_ms = fly_clock_boot_ms() + LOCK_MS;

    *s = (struct source){.name = name, .hold = -1};
    s->directory = open(name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    s->lock = openat(s->directory, "lock", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    tool_check(s->directory >= 0 && s->lock >= 0, "cannot open a volume's directory");
    while (flock(s->lock, LOCK_EX | LOCK_NB) != 0) {
        if (fly_clock_boot_ms() >= until_ms) {
            tool_fail("another operation on volume %s is in progress", name);
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    if (faccessat(s->directory, "lock", F_OK, 0) != 0) {
        tool_fail("volume %s has been removed", name);
    }
    if (faccessat(s->directory, "restoring", F_OK, 0) == 0) {
        tool_fail("volume %s is being restored", name);
    }
    if (faccessat(s->directory, "standby", F_OK, 0) == 0 &&
        !read_text(s->directory, "standby", s->group, sizeof s->group)) {
        tool_fail("the standby group of volume %s is unknown", name);
    }
    (void)unlinkat(s->directory, "new", 0);
    (void)unlinkat(s->directory, "sums", 0);
}

void source_close(struct source *s)
{
    (void)close(s->lock);
    (void)close(s->directory);
}

/* --- the file system --- */

/* A mount of the device that is attached nowhere, because the volume's VMs may end at any time. */
static int open_root(const char *device)
{
    const int context = fsopen("ext4", FSOPEN_CLOEXEC);
    const bool created = context >= 0 &&
                         fsconfig(context, FSCONFIG_SET_STRING, "source", device, 0) == 0 &&
                         fsconfig(context, FSCONFIG_SET_STRING, "errors", "remount-ro", 0) == 0 &&
                         fsconfig(context, FSCONFIG_SET_FLAG, "noinit_itable", NULL, 0) == 0 &&
                         fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0;
    const int mount =
        created ? fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV) : -1;
    const int root = mount >= 0 ? openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

    if (mount >= 0) {
        (void)close(mount);
    }
    if (context >= 0) {
        (void)close(context);
    }
    return root;
}

/* -1: no loop device has the image, or it cannot be mounted. An open device keeps its image. */
static int open_mounted(const struct source *s)
{
    struct stat image;
    glob_t devices;
    int root = -1;

    if (fstatat(s->directory, "disk", &image, 0) != 0 ||
        glob("/dev/loop[0-9]*", GLOB_NOSORT, NULL, &devices) != 0) {
        return -1;
    }
    for (size_t i = 0; i < devices.gl_pathc && root < 0; i++) {
        struct loop_info64 info = {0};
        const int device = open(devices.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        if (device < 0) {
            continue;
        }
        if (ioctl(device, LOOP_GET_STATUS64, &info) == 0 && info.lo_device == image.st_dev &&
            info.lo_inode == image.st_ino) {
            root = open_root(devices.gl_pathv[i]);
        }
        (void)close(device);
    }
    globfree(&devices);
    return root;
}

/* -1: a loop device owns the image's lock. */
static int lock_image(const struct source *s)
{
    const int image = openat(s->directory, "disk", O_RDONLY | O_CLOEXEC);

    tool_check(image >= 0, "cannot open a volume");
    if (flock(image, LOCK_EX | LOCK_NB) != 0) {
        (void)close(image);
        return -1;
    }
    return image;
}

void source_hold(struct source *s)
{
    const int64_t until_ms = fly_clock_boot_ms() + HOLD_MS;

    while ((s->hold = lock_image(s)) < 0) {
        s->hold = open_mounted(s);
        if (s->hold >= 0) {
            tool_check(mknodat(s->directory, "frozen", S_IFREG | 0600, 0) == 0 || errno == EEXIST,
                       "cannot write to the host's disk");
            tool_check(ioctl(s->hold, FREEZE, 0) == 0, "cannot freeze a file system");
            s->frozen = true;
            return;
        }
        if (fly_clock_boot_ms() >= until_ms) {
            tool_fail("cannot freeze the file system of volume %s", s->name);
        }
        (void)poll(NULL, 0, POLL_MS);
    }
}

void source_release(struct source *s)
{
    if (s->frozen) {
        tool_check(ioctl(s->hold, THAW, 0) == 0, "cannot thaw a file system");
        (void)unlinkat(s->directory, "frozen", 0);
    }
    if (s->hold >= 0) {
        (void)close(s->hold);
    }
    s->frozen = false;
    s->hold = -1;
}

/* --- the stamp --- */

/* On these file systems, each write sets the file's change time before it changes the data. */
static bool keeps_change_times(const struct source *s)
{
    static const uint32_t types[] = {EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
                                     F2FS_SUPER_MAGIC, TMPFS_MAGIC,     ZFS_MAGIC};
    struct statfs fs = {0};

    (void)fstatfs(s->directory, &fs);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(types); i++) {
        if ((uint32_t)fs.f_type == types[i]) {
            return true;
        }
    }
    return false;
}

/* A write within the same tick of the file system's clock would not change the time. */
static bool await_later_tick(const struct source *s, struct timespec time)
{
    struct stat now;

    for (int i = 0; i < TICK_POLLS && futimens(s->lock, NULL) == 0 && fstat(s->lock, &now) == 0;
         i++) {
        if (now.st_ctim.tv_sec > time.tv_sec ||
            (now.st_ctim.tv_sec == time.tv_sec && now.st_ctim.tv_nsec > time.tv_nsec)) {
            return true;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return false;
}

/* A write in progress has set the time already, and still changes the data. */
static bool has_no_write_in_flight(int root)
{
    char path[TEXT_SIZE];
    char text[TEXT_SIZE];
    char *writes = NULL;
    struct stat info;

    if (fstat(root, &info) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/inflight", major(info.st_dev),
                   minor(info.st_dev));
    if (!read_text(AT_FDCWD, path, text, sizeof text)) {
        return false;
    }
    (void)strtoul(text, &writes, 10);
    return strcmp(writes + strspn(writes, " "), "0\n") == 0;
}

/* Includes the boot, because a power failure can keep a write and lose its time. A time in whole
 * seconds could occur again after the clock was set back. `root` -1: the volume is not mounted. */
static bool describe_image(const struct source *s, int root, char out[static TEXT_SIZE])
{
    char boot[SOURCE_GROUP_SIZE];
    struct stat image;

    if (!keeps_change_times(s) ||
        !read_text(AT_FDCWD, "/proc/sys/kernel/random/boot_id", boot, sizeof boot) ||
        fstatat(s->directory, "disk", &image, 0) != 0 || image.st_ctim.tv_nsec == 0 ||
        !await_later_tick(s, image.st_ctim) || (root >= 0 && !has_no_write_in_flight(root))) {
        return false;
    }
    (void)snprintf(out, TEXT_SIZE, "%s %llu %llu %lld %lld.%ld", boot,
                   (unsigned long long)image.st_dev, (unsigned long long)image.st_ino,
                   (long long)image.st_size, (long long)image.st_ctim.tv_sec,
                   image.st_ctim.tv_nsec);
    return true;
}

struct stamp source_stamp(const struct source *s)
{
    struct stamp stamp = {{0}};
    char text[TEXT_SIZE] = "";
    const int image = lock_image(s);
    const int root = image < 0 ? open_mounted(s) : -1;
    bool known = image >= 0 || (root >= 0 && syncfs(root) == 0);

    if (image >= 0) {
        (void)close(image);
    }
    if (s->group[0] != '\0') {
        trackers_ask(s, "stamp", text, sizeof text);
    } else {
        known = known && describe_image(s, root, text);
    }
    if (root >= 0) {
        (void)close(root);
    }
    if (known) {
        (void)crypto_generichash(stamp.bytes, sizeof stamp.bytes, (const uint8_t *)text,
                                 strlen(text), NULL, 0);
    }
    return stamp;
}

bool stamp_matches(struct stamp a, struct stamp b)
{
    return !tool_is_zero(a.bytes, sizeof a.bytes) && memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}
