/*
 * verdict - decides from a series of probes whether a disk has failed, or is full. Pure.
 *
 * Errors of the device or of the file system's structure count as a failure, and so does a probe
 * that hangs. A lack of space, of descriptors or of memory does not.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_DISK_VERDICT_H
#define FLY_NODE_RUNTIME_AGENT_DISK_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DISK_FAILURE_PROBES = 3,   /* that must fail in a row */
    DISK_RECOVERY_PROBES = 30, /* that must succeed in a row afterwards */
    /* A probe that takes this long hangs. The standbys are then still within the default bound. */
    DISK_HANG_MS = 20000,
    DISK_FULL_BYTES = 4 << 20,
    DISK_FULL_INODES = 16,
    DISK_ROOM_FACTOR = 8, /* a full disk has room again with this multiple of both */
};

/* All zero at first. */
struct disk_verdict {
    int error; /* the errno with which the disk has failed; 0: it has not */
    bool full;
    uint32_t contrary_probes; /* in a row, whose results contradict `error` */
};

/* `error` is 0, or the errno of the probe. */
void disk_verdict_add_probe(struct disk_verdict *v, int error);
/* The disk fails at once with ETIMEDOUT, and recovers like any other. */
void disk_verdict_add_hang(struct disk_verdict *v);
void disk_verdict_add_space(struct disk_verdict *v, uint64_t free_bytes, uint64_t free_inodes);
/* Whether the disk has failed, or the last probe has. The next probe must then write, too. */
bool disk_verdict_is_suspect(const struct disk_verdict *v);

#endif
