/*
 * disks - the relay's images. Each change goes to the image and then to the outlet, in the same
 * order. Shell; any thread may call it.
 *
 * The functions that return an int return 0 or an errno.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_DISKS_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_DISKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A volume with the size that it had when it was opened, rounded up to whole sectors. */
struct relay_disk {
    uint32_t volume;
    uint64_t size;
};

/* Borrows the open images. Needs /proc. False: errno. */
bool disks_init(const int *fds, size_t count);
/* False: there is no such volume. */
bool disks_open(uint32_t volume, struct relay_disk *out);

int disks_read(const struct relay_disk *disk, uint8_t *data, uint64_t offset, size_t size);
int disks_write(const struct relay_disk *disk, const uint8_t *data, uint64_t offset, size_t size);
int disks_zero(const struct relay_disk *disk, uint64_t offset, uint64_t size, bool deallocate);
int disks_flush(const struct relay_disk *disk);
/* The length of the hole or the data at `offset`, up to `size`. Data may include holes. */
uint64_t disks_extent(const struct relay_disk *disk, uint64_t offset, uint64_t size, bool *is_hole);

/* RELAY_RESEND and RELAY_BARRIER. False: the stream that began with `round` has ended. */
bool disks_resend(uint64_t round, uint32_t volume, uint64_t offset, uint64_t size);
bool disks_barrier(uint64_t round);

#endif
