#include "node/platform/runtime/keeper/fs/tmp_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/loop.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/disk.h"
#include "node/platform/runtime/keeper/fs/host_space.h"
#include "node/platform/runtime/keeper/fs/tree.h"
#include "proto/base/check.h"

enum {
    OVERHEAD_PARTS = 16,       /* inode tables and bitmaps take less than one such part */
    OVERHEAD_BYTES = 20 << 20, /* ext4 withholds some blocks */
    MOUNT_TRIES = 100,
    TEXT_SIZE = 160,
};

static uint64_t image_size(const struct vm *vm)
{
    const uint64_t usable = vm->memory_bytes + vm->disk_bytes;

    return usable + usable / OVERHEAD_PARTS + OVERHEAD_BYTES;
}

/* The disk must hold at least as much as memory would. Without thin disks, it takes all its space
 * at once. */
static bool host_has_room(const struct tmp_disk *tmp)
{
    struct host_space host;

    if (!host_space_read(".", &host)) {
        return false;
    }
    return thin_is_supported() ? host.spare_bytes >= tmp->vm->memory_bytes
                               : tmp->has_disk || host.spare_bytes >= image_size(tmp->vm);
}

static bool kernel_adds_devices(void)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    bool adds = false;

    if (mounts == NULL) {
        return false;
    }
    for (const struct mntent *m = getmntent(mounts); m != NULL; m = getmntent(mounts)) {
        adds = strcmp(m->mnt_dir, "/dev") == 0 ? strcmp(m->mnt_type, "devtmpfs") == 0 : adds;
    }
    (void)endmntent(mounts);
    return adds;
}

/* A host inside a container may have a fixed number of loop devices. Volumes cannot do without one,
 * so /tmp takes a device only from the first third. */
static bool has_spare_loop_device(void)
{
    const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    char later[TEXT_SIZE];

    if (control < 0) {
        return false;
    }
    (void)snprintf(later, sizeof later, "/dev/loop%d", 3 * ioctl(control, LOOP_CTL_GET_FREE));
    (void)close(control);
    return access(later, F_OK) == 0 || kernel_adds_devices();
}

/* mke2fs writes only to memory, so the keeper can wait for it. No file outlives a crash, so the
 * file system needs no journal. */
static bool create_image(const struct tmp_disk *tmp)
{
    static const char *const argv[] = {"mke2fs",
                                       "-qF",
                                       "-text4",
                                       "-m0",
                                       "-b4096",
                                       "-i8192",
                                       "-O^resize_inode,^has_journal,sparse_super2",
                                       "-Elazy_itable_init=1,nodiscard,num_backup_sb=0",
                                       "/proc/self/fd/3",
                                       NULL};
    const int memory = memfd_create("tmp", MFD_CLOEXEC);
    const struct child_way way = {.argv = argv, .fds = {0, 0, 0, memory}};
    struct child child = {.pid = 0};
    int status = -1;

    if (memory < 0) {
        return false;
    }
    if (ftruncate(memory, (off_t)image_size(tmp->vm)) == 0 &&
        child_start(tmp->children, &child, &way)) {
        (void)waitpid(child.pid, &status, 0);
        fly_list_drop(&child.link);
    }
    const bool created = status == 0 && disk_store(memory, TMP_DISK_IMAGE, image_size(tmp->vm));
    (void)close(memory);
    return created;
}

static bool mount_image(struct tmp_disk *tmp)
{
    const bool thin = thin_is_supported();

    /* Another keeper may take the free loop device first. */
    for (int i = 0; i < MOUNT_TRIES && !tmp->has_disk && (i == 0 || errno == EBUSY); i++) {
        tmp->has_disk = disk_mount(TMP_DISK_IMAGE, TMP_DISK_MOUNT, thin);
    }
    return tmp->has_disk && rmdir(TMP_DISK_MOUNT "/lost+found") == 0 &&
           (!thin || thin_open_shared(&tmp->thin, TMP_DISK_IMAGE, TMP_DISK_MOUNT));
}

/* Returns NULL, or why the VM gets no disk. */
static const char *provide_disk(struct tmp_disk *tmp)
{
    if (!host_has_room(tmp)) {
        return "the host is short of disk space";
    }
    if (tmp->has_disk) {
        return NULL;
    }
    if (!has_spare_loop_device()) {
        return "the host is short of loop devices";
    }
    tmp_disk_close(tmp); /* a killed keeper leaves its image */
    return !create_image(tmp)  ? "the host cannot create a disk for it"
           : !mount_image(tmp) ? "the host cannot mount a disk for it"
                               : NULL;
}

static bool use_memory(struct tmp_disk *tmp, const char *why)
{
    char text[TEXT_SIZE];

    tmp_disk_close(tmp);
    (void)snprintf(text, sizeof text, "/tmp counts as memory until the next start: %s", why);
    output_say(tmp->output, text);
    (void)snprintf(text, sizeof text, "size=%" PRIu64, tmp->vm->memory_bytes);
    return mount("tmpfs", TMP_DISK_MOUNT, "tmpfs", MS_NOSUID | MS_NODEV, text) == 0;
}

static void on_check(struct loop_timer *timer)
{
    struct tmp_disk *tmp = FLY_CONTAINER(timer, struct tmp_disk, check);

    loop_set(tmp->loop, timer, thin_limit(&tmp->thin));
    if (tmp->thin.failed && !tmp->thin.host_full) {
        tmp->failed(tmp);
    }
}

enum fly_status tmp_disk_open(struct tmp_disk *tmp, struct fly_error *error)
{
    if (!tmp->vm->tmp_on_disk) {
        return FLY_OK;
    }
    (void)mkdir(TMP_DISK_MOUNT, 0755);
    const char *obstacle = provide_disk(tmp);
    if ((obstacle != NULL && !use_memory(tmp, obstacle)) ||
        chown(TMP_DISK_MOUNT, tmp->vm->ids, tmp->vm->ids) != 0 ||
        chmod(TMP_DISK_MOUNT, 01777) != 0) {
        (void)fly_error_set(error, FLY_UNAVAILABLE, "cannot prepare /tmp: %s", strerror(errno));
        tmp_disk_close(tmp);
        return error->status;
    }
    return FLY_OK;
}

void tmp_disk_watch(struct tmp_disk *tmp)
{
    if (tmp->thin.open) {
        tmp->check.due = on_check;
        loop_set(tmp->loop, &tmp->check, thin_limit(&tmp->thin));
    }
}

static void stop_watching(struct tmp_disk *tmp)
{
    loop_unset(&tmp->check);
    if (tmp->thin.open) {
        thin_release(&tmp->thin);
    }
}

void tmp_disk_clear(struct tmp_disk *tmp)
{
    stop_watching(tmp);
    /* An emptied disk is used again, so that a sleeping app wakes quickly. */
    if (!tmp->has_disk || (tmp->thin.open && thin_has_failed(&tmp->thin)) ||
        !tree_remove(TMP_DISK_MOUNT, true)) {
        tmp_disk_close(tmp);
    }
}

void tmp_disk_close(struct tmp_disk *tmp)
{
    if (tmp->vm->tmp_on_disk) {
        stop_watching(tmp);
        (void)umount2(TMP_DISK_MOUNT, MNT_DETACH);
        (void)unlink(TMP_DISK_IMAGE);
        tmp->has_disk = tmp->thin.open = false;
    }
}
