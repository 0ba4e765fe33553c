#include "node/platform/runtime/keeper/fs/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/image_blocks.h"
#include "proto/base/check.h"

#define MOUNT_OPTIONS "noinit_itable,errors=remount-ro"
#define SMALL_BYTES (UINT64_C(512) << 20) /* mke2fs gives these an inode for every 4 KiB */
#define LARGE_BYTES (UINT64_C(2) << 30)

enum {
    ARGUMENTS_MAX = 10,
    STAT_BLOCK_BYTES = 512,
    AGAIN_MS = 20,
    BACKOFF_MAX = 12,
    TRIES_MAX = 3000,
    PATH_SIZE = 32,
    FULL_BYTES = 1 << 20
};

enum answer { NOT_YET, THERE, NEVER };

static enum answer say(struct disk *disk, enum answer answer, const char *what, const char *why)
{
    (void)snprintf(disk->words, sizeof disk->words, "%s: %s", what, why);
    return answer;
}

static enum answer do_without(struct disk *disk, const char *why)
{
    disk->unlimited = true;
    return say(disk, THERE, "the size of /data is not limited", why);
}

/* --- a new one --- */

static void drop_image(struct disk *disk)
{
    if (disk->image >= 0) {
        (void)close(disk->image);
    }
    disk->image = -1;
}

static enum answer make(struct disk *disk)
{
    const uint64_t size = disk->vm->disk_bytes;
    /* what is zero in a new file need not be written */
    const char *argv[ARGUMENTS_MAX] = {
        "mke2fs",          "-qF",
        "-text4",          "-m0",
        "-O^resize_inode", "-Elazy_itable_init=1,lazy_journal_init=1,nodiscard"};
    size_t count = 0;

    while (argv[count] != NULL) {
        count++;
    }
    if (size >= SMALL_BYTES) { /* room for 122,000 files on the default disk */
        argv[count++] = "-i8192";
    }
    if (size >= SMALL_BYTES && size <= LARGE_BYTES) { /* the host stores all of a used journal */
        argv[count++] = "-Jsize=4";
    }
    argv[count] = "/proc/self/fd/3";
    if (rmdir("data") != 0 && errno != ENOENT) {
        return do_without(disk, "this VM was created without a limit; relaunch it to apply one");
    }
    disk->image = memfd_create("disk", MFD_CLOEXEC);
    const struct child_way way = {.argv = argv, .fds = {0, 0, 0, disk->image}};
    if (disk->image >= 0 && ftruncate(disk->image, (off_t)disk->vm->disk_bytes) == 0 &&
        child_start(disk->children, &disk->make, &way)) {
        return NOT_YET;
    }
    (void)say(disk, NEVER, "cannot create the VM's disk", strerror(errno));
    drop_image(disk); /* nothing is in it: the next start makes another */
    return NEVER;
}

/* The file is sparse. A host that cannot limit its growth reserves all blocks instead, unless they
 * would be memory or the file system cannot reserve any. */
static bool set_size(int file, uint64_t size)
{
    struct statfs fs;
    const bool sparse =
        thin_is_supported() || (fstatfs(file, &fs) == 0 && fs.f_type == TMPFS_MAGIC);

    image_overwrite_in_place(file);
    if (!sparse && fallocate(file, 0, 0, (off_t)size) == 0) {
        return true;
    }
    return (sparse || errno == EOPNOTSUPP) && ftruncate(file, (off_t)size) == 0;
}

static bool copy_image(int from, int to)
{
    off_t at = 0;

    while ((at = lseek(from, at, SEEK_DATA)) >= 0) {
        off_t end = lseek(from, at, SEEK_HOLE);
        if (lseek(to, at, SEEK_SET) < 0) {
            return false;
        }
        while (at < end) {
            if (sendfile(to, from, &at, (size_t)(end - at)) <= 0) {
                return false;
            }
        }
    }
    return errno == ENXIO; /* there is no more */
}

bool disk_store(int image, const char *name, uint64_t size)
{
    int file = open(name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool ok = file >= 0 && set_size(file, size) && copy_image(image, file);
    int error = errno;

    if (file >= 0) {
        (void)close(file);
    }
    if (!ok) {
        (void)unlink(name);
    }
    errno = error;
    return ok;
}

/* What mke2fs has made becomes `disk.new`. False: errno. */
static bool put_file(struct disk *disk)
{
    const bool ok = disk_store(disk->image, "disk.new", disk->vm->disk_bytes);
    const int error = errno;

    drop_image(disk);
    errno = error;
    return ok;
}

static void advance(struct disk *disk);

static void on_made(struct child *child, int status)
{
    struct disk *disk = FLY_CONTAINER(child, struct disk, make);

    if (status != 0) {
        (void)do_without(disk, WIFEXITED(status) && WEXITSTATUS(status) == CHILD_NOT_RUN
                                   ? "mke2fs is not installed: apt install e2fsprogs"
                                   : "mke2fs failed");
        drop_image(disk);
    }
    advance(disk);
}

/* --- the mount --- */

/* A loop device of this file, which goes when nobody has it open or mounted. -1: errno. */
static int attach(int file, char path[static PATH_SIZE])
{
    const struct loop_config config = {.fd = (uint32_t)file, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    int number = control >= 0 ? ioctl(control, LOOP_CTL_GET_FREE) : -1;

    if (number >= 0) {
        (void)snprintf(path, PATH_SIZE, "/dev/loop%d", number);
    }
    int device = number >= 0 ? open(path, O_RDWR | O_CLOEXEC) : -1;
    int error = device >= 0 && ioctl(device, LOOP_CONFIGURE, &config) == 0 ? 0 : errno;
    if (control >= 0) {
        (void)close(control);
    }
    if (error != 0 && device >= 0) {
        (void)close(device);
    }
    errno = error;
    return error == 0 ? device : -1;
}

/* Locked, it may have become another file's predecessor
 * (node/platform/runtime/agent/volume/volume.h). */
static bool is_current(int file)
{
    struct stat info;

    errno = EAGAIN;
    return fstat(file, &info) == 0 && info.st_nlink > 0;
}

bool disk_mount_device(const char *device, const char *target, bool thin)
{
    /* discard returns freed blocks to the host; with noatime, a read needs no space there */
    return mount(device, target, "ext4", MS_NOSUID | MS_NODEV | (thin ? MS_NOATIME : 0),
                 thin ? MOUNT_OPTIONS ",discard" : MOUNT_OPTIONS) == 0;
}

static bool mount_file(const char *name, const char *target, bool thin, bool read_only)
{
    char path[PATH_SIZE];
    int file = open(name, O_RDWR | O_CLOEXEC);
    /* the loop device keeps the lock, so nobody mounts it twice: a killed VM takes a moment */
    int device = file >= 0 && flock(file, LOCK_EX | LOCK_NB) == 0 && is_current(file)
                     ? attach(file, path)
                     : -1;
    bool ok =
        device >= 0 && (read_only ? mount(path, target, "ext4",
                                          MS_RDONLY | MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) == 0
                                  : disk_mount_device(path, target, thin));
    int error = errno;

    if (device >= 0) {
        (void)close(device);
    }
    if (file >= 0) {
        (void)close(file);
    }
    errno = error;
    return ok;
}

bool disk_mount(const char *name, const char *target, bool thin)
{
    return mount_file(name, target, thin, false);
}

bool disk_mount_read_only(const char *name, const char *target)
{
    return mount_file(name, target, false, true);
}

/* Disks from before 0.13.0 have all their blocks, and keep them. */
static bool is_thin(const char *name)
{
    struct stat info;

    return stat(name, &info) == 0 && info.st_blocks * STAT_BLOCK_BYTES < info.st_size &&
           thin_is_supported();
}

static const char *words_of(int error)
{
    if (error == EAGAIN || error == EBUSY) {
        return "still in use by a process from the previous run, or one accessing its files";
    }
    return error == ENOENT || error == ENXIO
               ? "there are no loop devices: modprobe loop (for a container: docker run "
                 "--privileged -v /dev:/dev)"
               : strerror(error);
}

static enum answer mount_disk(struct disk *disk, bool used)
{
    const char *name = used ? "disk" : "disk.new";
    const bool thin = is_thin(name);

    (void)mkdir("data", 0755);
    if (disk_mount(name, "data", thin)) {
        if (thin && !thin_open(&disk->thin)) {
            (void)say(disk, NEVER, "cannot limit the VM's disk through /sys", strerror(errno));
            (void)umount2("data", MNT_DETACH);
            return NEVER;
        }
        disk->mounted = true;
        (void)rmdir("data/lost+found");
        return used || rename("disk.new", "disk") == 0
                   ? THERE
                   : say(disk, NEVER, "cannot create the VM's disk", strerror(errno));
    }
    if ((errno == EAGAIN || errno == EBUSY) && disk->tries++ < TRIES_MAX) {
        loop_set(disk->loop, &disk->again, AGAIN_MS);
        return NOT_YET;
    }
    if (used) {
        return say(disk, NEVER, "cannot mount the VM's disk", words_of(errno));
    }
    const int error = errno;
    (void)unlink("disk.new");
    /* an unlimited directory would take the last space of a full host */
    return error == EIO || error == ENOSPC
               ? say(disk, NEVER, "cannot create the VM's disk", strerror(error))
               : do_without(disk, words_of(error));
}

static enum answer prepare(struct disk *disk)
{
    bool used = access("disk", F_OK) == 0;

    if (disk->mounted || disk->unlimited) {
        return THERE;
    }
    if (used || access("disk.new", F_OK) == 0) {
        return mount_disk(disk, used);
    }
    if (disk->image < 0) {
        return make(disk);
    }
    return put_file(disk) ? mount_disk(disk, false)
                          : say(disk, NEVER, "cannot create the VM's disk", strerror(errno));
}

/* Its owner is the VM's user 0; what is in it stays as it is. */
static bool put_folder(const struct disk *disk)
{
    return (mkdir("data", 0755) == 0 || errno == EEXIST) &&
           chown("data", disk->vm->ids, disk->vm->ids) == 0;
}

static void advance(struct disk *disk)
{
    enum answer answer = disk->make.pid != 0 ? NOT_YET : prepare(disk);

    if (answer == NOT_YET || !disk->awaited) {
        return;
    }
    disk->awaited = false;
    if (answer == THERE && !put_folder(disk)) {
        answer = say(disk, NEVER, "/data", strerror(errno));
    }
    if (answer == THERE) {
        disk->opened(disk, disk->unlimited && disk->words[0] != '\0' ? disk->words : NULL);
    } else {
        disk->refused(disk, disk->words);
    }
}

static void on_again(struct loop_timer *timer)
{
    advance(FLY_CONTAINER(timer, struct disk, again));
}

static void on_check(struct loop_timer *timer)
{
    struct disk *disk = FLY_CONTAINER(timer, struct disk, check);

    loop_set(disk->loop, timer, thin_limit(&disk->thin));
    if (disk->thin.host_full || disk->thin.failed) {
        disk->blocked(disk, !disk->thin.host_full);
    }
}

void disk_watch(struct disk *disk)
{
    if (disk->thin.open) {
        loop_set(disk->loop, &disk->check, thin_limit(&disk->thin));
    }
}

void disk_rest(struct disk *disk)
{
    loop_unset(&disk->check);
    if (disk->thin.open) {
        thin_release(&disk->thin);
    }
}

bool disk_close_failed(struct disk *disk)
{
    if (!disk->thin.open || !(thin_has_failed(&disk->thin) || thin_refuses_writes(&disk->thin))) {
        return false;
    }
    (void)umount2("data", MNT_DETACH);
    disk->thin = (struct thin){.open = false};
    disk->mounted = false;
    return true;
}

void disk_init(struct disk *disk)
{
    disk->make.ended = on_made;
    disk->again.due = on_again;
    disk->check.due = on_check;
    disk->image = -1;
    disk->unlimited = disk->vm->disk_bytes == 0;
    if (disk->unlimited) {
        return;
    }
    /* one that is not whole; a killed keeper may have it mounted, so it is not written to */
    (void)unlink("disk.new");
    advance(disk);
}

void disk_open(struct disk *disk)
{
    disk->awaited = true;
    disk->tries = 0;
    advance(disk);
}

void disk_open_again(struct disk *disk)
{
    disk->awaited = true;
    disk->tries++;
    loop_set(disk->loop, &disk->again,
             (int64_t)AGAIN_MS * (disk->tries < BACKOFF_MAX ? disk->tries : BACKOFF_MAX));
}

bool disk_forget(struct disk *disk)
{
    bool awaited = disk->awaited;

    disk->awaited = false;
    return awaited;
}

bool disk_use(const struct disk *disk, struct disk_use *out)
{
    struct statvfs fs;

    if (!disk->mounted || statvfs("data", &fs) != 0) {
        return false;
    }
    *out = (struct disk_use){.used_bytes = (fs.f_blocks - fs.f_bfree) * fs.f_frsize,
                             .full = fs.f_bavail * fs.f_frsize < FULL_BYTES || fs.f_favail == 0};
    /* blocks that the keeper withholds are free, but not available */
    out->host_full = disk->thin.failed || (out->full && fs.f_favail != 0 &&
                                           disk->thin.withheld_blocks > disk->thin.default_blocks);
    out->full = out->full || out->host_full;
    return true;
}
