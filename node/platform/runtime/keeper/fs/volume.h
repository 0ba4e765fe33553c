/*
 * volume - mounts a volume's image for the VM that holds it, or for VMs that share it. Shell.
 *
 * An image has at most one loop device, which owns the lock on the image (disk.h). Every further VM
 * mounts that device, so all of them share one file system with its page cache and file locks.
 * Keepers coordinate through byte locks on the file IMAGE.users, and publish the usage in it.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_H
#define FLY_NODE_RUNTIME_KEEPER_FS_VOLUME_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

/* In a VM's directory, with an ID appended: the agent names each VM that must end first. */
#define VOLUME_AFTER "after-"
/* In a VM's directory: the files that a volume awaits, one path on each line. That of a directory
 * ends with a slash. */
#define VOLUME_KEPT "kept"
/* In the state directory, with an owner and a name: an empty file for each volume that a VM has had
 * on this host. Whoever removes the volume, or moves it away, deletes the file first. */
#define VOLUME_WITNESSES "used-volumes"
#define VOLUME_WITNESS VOLUME_WITNESSES "/%s %s"
/* Beside an image (node/platform/runtime/agent/volume/volume.h). */
#define VOLUME_UNSERVED "unserved"
#define VOLUME_SERVED "served-"
#define VOLUME_RESTORING "restoring"
#define VOLUME_AWAITED "awaited"
#define VOLUME_KEEPING "keeping"   /* HostVolume.unfinished_keep */
#define VOLUME_CONFLICT "conflict" /* HostVolume.conflict */
#define VOLUME_STANDBY "standby"

enum { VOLUME_KEEPING_BYTES = 12 << 10 };

/* Returns a descriptor to keep open until the volume is unmounted, or -1 with errno. EAGAIN, EBUSY:
 * the previous holder has not ended yet, or the image is being copied or restored. */
int volume_mount(const char *image, const char *target, bool shared);
/* The path of a file in the directory of an image. Returns `out`. */
const char *volume_beside(const char *image, const char *name, char out[static PATH_MAX]);
/* `users` is that descriptor. The superblock of a mounted file system has no current figure. */
void volume_write_usage(int users, uint64_t used_bytes);
/* `image` is relative to the directory `at`. False: no keeper has it mounted. */
bool volume_read_usage(int at, const char *image, uint64_t *used_bytes);

#endif
