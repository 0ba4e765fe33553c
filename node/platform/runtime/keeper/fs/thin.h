/*
 * thin - keeps a sparse disk or volume within its allowance (proto/base/disk_space.h). Shell.
 *
 * A write to a sparse image on a full host would be an I/O error, long after the program wrote.
 * Instead, the keeper withholds free blocks through `reserved_clusters` of the VM's ext4, so the
 * program gets ENOSPC at once. The functions run in the keeper's directory.
 * Source: Documentation/admin-guide/ext4.rst, "/sys entries".
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_FS_THIN_H
#define FLY_NODE_RUNTIME_KEEPER_FS_THIN_H

#include <stdbool.h>
#include <stdint.h>

struct thin {
    const char *image;
    char mount[64];
    bool shared; /* other keepers limit it too, by the same rule */
    bool yields; /* it is a build cache, which leaves more of the spare space to others */
    bool open;
    uint32_t loop;            /* number of the loop device */
    uint64_t default_blocks;  /* that ext4 withholds by itself */
    uint64_t withheld_blocks; /* now */
    uint64_t errors;          /* that the file system had recorded before this mount */
    uint64_t warnings;        /* of the file system, at the previous thin_has_warned */
    uint64_t syncs;           /* journal commits that programs have asked for */
    uint64_t checked_syncs;   /* at the last probe of the journal */
    uint64_t used_bytes;      /* at the previous check */
    bool host_full;           /* the VM cannot write, although its disk has free blocks */
    bool failed;              /* after an I/O error, the file system is read-only until remounted */
};

/* Whether this host can limit thin disks. If not, disks must be reserved. */
bool thin_is_supported(void);
/* After the mount of the image `disk` at `data`. False: errno. */
bool thin_open(struct thin *thin);
/* The same for a volume. `image` is borrowed. */
bool thin_open_shared(struct thin *thin, const char *image, const char *mount);
/* The present value for `failed`. */
bool thin_has_failed(const struct thin *thin);
/* Whether ext4 has logged a warning since the previous call, or since thin_open_shared. That is its
 * only sign of a failed write of file contents, which leaves the file system writable. */
bool thin_has_warned(struct thin *thin);
/* A failed sync aborts the journal, but ext4 counts that only at the next write, and a program such
 * as Redis never tries one. Call this regularly. True: the syncs have paused, so thin_commits_write
 * is due. */
bool thin_has_unchecked_sync(struct thin *thin);

/* These three wait for the file system. For a volume, call them through volume_probe.h. */

/* Tries a write, which also finds a failure from before this mount, and an aborted journal that
 * ext4 has not counted yet. A failed file system stays read-only until its last mount is gone. */
bool thin_refuses_writes(const struct thin *thin);
/* Tries a write, and syncs it. After true, the caller adds that sync to `checked_syncs`. */
bool thin_commits_write(const struct thin *thin);
/* Whether a write of file contents has failed since any process last synced the whole file system.
 * It makes such a sync, so call it only after a warning. */
bool thin_has_lost_writes(const struct thin *thin);

/* Renews the allowance, and returns the milliseconds until the next call. */
int64_t thin_limit(struct thin *thin);
/* Withholds nothing while no program runs, as after thin_open: overlayfs needs a few blocks, and
 * without them it mounts read-only. */
void thin_release(struct thin *thin);
/* Returns a build cache's free blocks and its share to the host, after a sync of `mount_fd`. A
 * builder trims its cache just before the unmount, at which ext4 drops the discards that are still
 * queued. */
void thin_trim(const struct thin *thin, int mount_fd);

#endif
