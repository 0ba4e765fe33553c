#include "node/platform/runtime/standby/stream/disks.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/stream/outlet.h"
#include "node/platform/standby/core/entry.h"
#include "proto/base/check.h"
#include "proto/base/file.h"

enum {
    SECTOR = 512,
    BLOCK = 4096,
    WRITEBACK_BYTES = 4 << 20,
    ZERO_MAX = 64 << 20, /* in one frame, so that the standby answers in between */
};

struct image {
    int fd;
    int barrier_fd;        /* the kernel reports a failed writeback once to each open file */
    pthread_mutex_t order; /* from a change or a read until its frame is queued */
    _Atomic uint64_t changes;
    _Atomic uint64_t flushed_changes;
    _Atomic uint64_t dirty_bytes;
};

static struct image images[STANDBY_VOLUMES_MAX];
static size_t image_count;

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool disks_init(const int *fds, size_t count)
{
    char path[32];

    for (image_count = 0; image_count < count; image_count++) {
        struct image *image = &images[image_count];
        image->fd = fds[image_count];
        image->changes = 1; /* an earlier writer may not have synced */
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", image->fd);
        image->barrier_fd = open(path, O_RDONLY | O_CLOEXEC);
        if (image->barrier_fd < 0) {
            return false;
        }
        FLY_CHECK(pthread_mutex_init(&image->order, NULL) == 0);
    }
    return true;
}

bool disks_open(uint32_t volume, struct relay_disk *out)
{
    struct stat info;

    if (volume >= image_count || fstat(images[volume].fd, &info) != 0) {
        return false;
    }
    *out = (struct relay_disk){volume, ((uint64_t)info.st_size + SECTOR - 1) / SECTOR * SECTOR};
    return true;
}

int disks_read(const struct relay_disk *disk, uint8_t *data, uint64_t offset, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t got =
            pread(images[disk->volume].fd, data + done, size - done, (off_t)(offset + done));
        if (got < 0) {
            return errno;
        }
        if (got == 0) { /* the rest of the last sector */
            memset(data + done, 0, size - done);
            break;
        }
        done += (size_t)got;
    }
    return 0;
}

static uint64_t hole_length(const struct relay_disk *disk, uint64_t offset, uint64_t size)
{
    const off_t data = lseek(images[disk->volume].fd, (off_t)offset, SEEK_DATA);

    if (data < 0) {
        return errno == ENXIO ? size : 0;
    }
    return least((uint64_t)data - offset, size);
}

uint64_t disks_extent(const struct relay_disk *disk, uint64_t offset, uint64_t size, bool *is_hole)
{
    const uint64_t hole = hole_length(disk, offset, size);

    *is_hole = hole > 0;
    if (*is_hole) {
        return hole;
    }
    if (size <= STREAM_DATA_MAX) { /* the search for a hole may pass the whole image */
        return size;
    }
    const off_t end = lseek(images[disk->volume].fd, (off_t)offset, SEEK_HOLE);
    return end > (off_t)offset
               ? least(((uint64_t)end + SECTOR - 1) / SECTOR * SECTOR - offset, size)
               : size;
}

/* --- changes --- */

static struct image *enter(const struct relay_disk *disk, bool for_program)
{
    struct image *image = &images[disk->volume];

    outlet_await_room(for_program);
    FLY_CHECK(pthread_mutex_lock(&image->order) == 0);
    return image;
}

static void leave(struct image *image)
{
    image->changes++;
    FLY_CHECK(pthread_mutex_unlock(&image->order) == 0);
}

/* `data` NULL: zeros. */
static void send_change(const struct relay_disk *disk, const uint8_t *data, uint64_t offset,
                        uint64_t size)
{
    const struct stream_frame frame = {data != NULL ? STREAM_FRAME_DATA : STREAM_FRAME_ZERO,
                                       disk->volume, offset, size, data};

    outlet_add_change(&frame, disk->size);
}

static bool begins_with_zero_block(const uint8_t *data, size_t size)
{
    static const uint8_t zeros[BLOCK];

    return memcmp(data, zeros, least(size, BLOCK)) == 0;
}

/* Sends runs of data and of zeros, so that a thin copy stays thin. */
static void send_sparsely(const struct relay_disk *disk, const uint8_t *data, uint64_t offset,
                          size_t size)
{
    for (size_t start = 0, end = 0; start < size; start = end) {
        const bool zero = begins_with_zero_block(data + start, size - start);
        do {
            end = least(end + BLOCK, size);
        } while (end < size && begins_with_zero_block(data + end, size - end) == zero);
        send_change(disk, zero ? NULL : data + start, offset + start, end - start);
    }
}

/* Sends what the image has at the start of a range. Returns the length of that part. */
static uint64_t resend_part(const struct relay_disk *disk, uint64_t offset, uint64_t size,
                            bool for_program)
{
    uint8_t data[STREAM_DATA_MAX];
    struct image *image = enter(disk, for_program);
    uint64_t length = hole_length(disk, offset, least(size, ZERO_MAX));

    if (length > 0) {
        send_change(disk, NULL, offset, length);
    } else {
        length = least(size, sizeof data);
        const int error = disks_read(disk, data, offset, length);
        if (error == 0) {
            send_sparsely(disk, data, offset, length);
        } else {
            outlet_report_disk_error(error);
        }
    }
    leave(image);
    return length;
}

/* `data` NULL: fallocate with `mode`. A failed change may have had a partial effect, so the standby
 * then gets what the image has. */
static int change(const struct relay_disk *disk, const uint8_t *data, uint64_t offset,
                  uint64_t size, int mode)
{
    struct image *image = enter(disk, true);
    const bool changed = data != NULL ? fly_write_all_at(image->fd, data, size, (off_t)offset)
                                      : fallocate(image->fd, mode, (off_t)offset, (off_t)size) == 0;
    const int error = changed ? 0 : errno;

    if (changed) {
        send_change(disk, data, offset, size);
    }
    leave(image);
    for (uint64_t done = 0; !changed && error != EOPNOTSUPP && done < size;) {
        done += resend_part(disk, offset + done, size - done, true);
    }
    return error;
}

/* The disk then works during the transfer, instead of only at the flush that follows. */
static void start_writeback(struct image *image, size_t added)
{
    image->dirty_bytes += added;
    if (image->dirty_bytes >= WRITEBACK_BYTES) {
        image->dirty_bytes = 0;
        (void)sync_file_range(image->fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    }
}

int disks_write(const struct relay_disk *disk, const uint8_t *data, uint64_t offset, size_t size)
{
    int error = 0;

    for (size_t done = 0; error == 0 && done < size; done += STREAM_DATA_MAX) {
        error = change(disk, data + done, offset + done, least(size - done, STREAM_DATA_MAX), 0);
    }
    start_writeback(&images[disk->volume], size);
    return error;
}

int disks_zero(const struct relay_disk *disk, uint64_t offset, uint64_t size, bool deallocate)
{
    const int mode =
        FALLOC_FL_KEEP_SIZE | (deallocate ? FALLOC_FL_PUNCH_HOLE : FALLOC_FL_ZERO_RANGE);
    int error = 0;

    for (uint64_t done = 0; error == 0 && done < size; done += ZERO_MAX) {
        error = change(disk, NULL, offset + done, least(size - done, ZERO_MAX), mode);
    }
    return error;
}

bool disks_resend(uint64_t round, uint32_t volume, uint64_t offset, uint64_t size)
{
    struct relay_disk disk;

    if (!disks_open(volume, &disk) || offset > disk.size || size > disk.size - offset) {
        return false;
    }
    for (uint64_t done = 0; done < size && outlet_carries(round);) {
        done += resend_part(&disk, offset + done, size - done, false);
    }
    return outlet_carries(round);
}

/* --- flushes: both hosts sync at the same time --- */

static int sync_locally(int fd)
{
    const int error = fdatasync(fd) == 0 ? 0 : errno;

    if (error != 0) {
        outlet_report_disk_error(error);
    }
    return error;
}

int disks_flush(const struct relay_disk *disk)
{
    struct image *image = &images[disk->volume];
    const uint64_t changes = image->changes;

    if (changes == image->flushed_changes) {
        return 0;
    }
    image->dirty_bytes = 0;
    const uint64_t position = outlet_add_flush(disk->volume);
    const int error = sync_locally(image->fd);
    if (error == 0) {
        outlet_await_release(position);
        image->flushed_changes = changes;
    }
    return error;
}

bool disks_barrier(uint64_t round)
{
    for (uint32_t i = 0; i < image_count; i++) {
        const uint64_t position = outlet_add_flush(i);
        if (sync_locally(images[i].barrier_fd) != 0 ||
            !outlet_await_confirmation(round, position)) {
            return false;
        }
    }
    return true;
}
