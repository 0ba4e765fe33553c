/*
 * volume - mounts a volume's image for the VM that holds it, or for a one-off VM beside it. Shell.
 *
 * An image has at most one loop device, which owns the lock on the image (disk.h). Every further VM
 * mounts that device, so all of them share one file system with its page cache and file locks.
 * Keepers coordinate through byte locks on the file IMAGE.users.
 */
#ifndef FLY_KEEPER_VOLUME_H
#define FLY_KEEPER_VOLUME_H

#include <stdbool.h>

/* Returns a descriptor to keep open until the volume is unmounted, or -1 with errno. EAGAIN, EBUSY:
 * the previous holder has not ended yet, or the image is being copied. */
int volume_mount(const char *image, const char *target, bool shared);

#endif
