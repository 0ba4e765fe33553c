/*
 * disk_space - how the thin disks of VMs share the free space of their host. Pure.
 *
 * The host keeps a reserve for the node's log and etcd. The free space above the reserve is spare.
 * Each running VM gets an allowance from the spare space, which holds until its keeper checks again
 * (decision 0042).
 */
#ifndef FLY_PROTO_BASE_DISK_SPACE_H
#define FLY_PROTO_BASE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DISK_SPACE_RESERVE_MIN = 256 << 20,
    DISK_SPACE_ALLOWANCE_MIN = 1 << 20, /* while there is that much spare space */
    DISK_SPACE_BYTES_PER_MS = 2000000,  /* the assumed write rate of all VMs of a host together */
    DISK_SPACE_INTERVAL_MIN_MS = 100,
    DISK_SPACE_INTERVAL_MAX_MS = 5000,
};

struct disk_demand {
    uint64_t spare_bytes;
    uint32_t disks;      /* thin disks of running VMs on the host, including this one */
    uint64_t used_bytes; /* in this disk */
    bool growing;        /* since the previous check */
};

struct disk_allowance {
    uint64_t bytes; /* by which the disk may grow */
    bool is_share;  /* the space is scarce, so other disks must not count on these bytes */
    int64_t interval_ms;
};

/* The reserve of a file system of that size: 5%, at least 256 MiB and at most 2 GiB. */
uint64_t disk_space_reserve(uint64_t total_bytes);
/* The spare space below which a host deletes build caches and trash entries. */
uint64_t disk_space_margin(uint64_t total_bytes);
/* Whether an operator should free space now, before the spare space runs out. */
bool disk_space_is_low(uint64_t total_bytes, uint64_t free_bytes);
/* Whether too few inodes are free for a deploy. A total of 0 means that there is no limit. */
bool disk_space_lacks_inodes(uint64_t total_inodes, uint64_t free_inodes);
struct disk_allowance disk_space_allowance(const struct disk_demand *demand);

#endif
