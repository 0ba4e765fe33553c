#include "node/platform/runtime/agent/disk/verdict.h"

#include <errno.h>

static bool shows_failure(int error)
{
    switch (error) {
    case EIO:
    case EROFS:   /* ext4 and btrfs turn read-only after an error */
    case EUCLEAN: /* these two: damaged metadata */
    case EBADMSG:
    case ENODATA: /* a medium error in direct I/O */
    case ENXIO:
    case ENODEV:
        return true;
    default:
        return false;
    }
}

void disk_verdict_add_probe(struct disk_verdict *v, int error)
{
    const bool fails = shows_failure(error);
    const bool has_failed = v->error != 0;

    if (!fails && error != 0 && error != ENOSPC && error != EDQUOT) {
        return; /* the probe did not reach the disk */
    }
    if (fails == has_failed) {
        v->contrary_probes = 0;
        return;
    }
    v->contrary_probes++;
    if (v->contrary_probes >= (has_failed ? DISK_RECOVERY_PROBES : DISK_FAILURE_PROBES)) {
        v->error = fails ? error : 0;
        v->contrary_probes = 0;
    }
}

void disk_verdict_add_hang(struct disk_verdict *v)
{
    v->error = ETIMEDOUT;
    v->contrary_probes = 0;
}

void disk_verdict_add_space(struct disk_verdict *v, uint64_t free_bytes, uint64_t free_inodes)
{
    const uint64_t factor = v->full ? DISK_ROOM_FACTOR : 1;

    v->full = free_bytes < factor * DISK_FULL_BYTES || free_inodes < factor * DISK_FULL_INODES;
}

bool disk_verdict_is_suspect(const struct disk_verdict *v)
{
    return v->error != 0 || v->contrary_probes > 0;
}
