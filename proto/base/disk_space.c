#include "proto/base/disk_space.h"

#define RESERVE_MAX (UINT64_C(2) << 30)
#define LEFT_TO_OTHERS_MAX (UINT64_C(1) << 30)

enum {
    RESERVE_PARTS = 20,
    LOW_PARTS = 10,
    FREE_INODES_MIN = 10000,
    LEFT_TO_OTHERS_PARTS = 8,
    LEAD_BYTES = 64 << 20,
    IDLE_INTERVAL_MS = 1000,
    LATE_MS = 150, /* by which a busy host may delay a check */
};

static uint64_t clamp(uint64_t value, uint64_t low, uint64_t high)
{
    const uint64_t raised = value > low ? value : low;

    return raised < high ? raised : high;
}

uint64_t disk_space_reserve(uint64_t total_bytes)
{
    return clamp(total_bytes / RESERVE_PARTS, DISK_SPACE_RESERVE_MIN, RESERVE_MAX);
}

uint64_t disk_space_margin(uint64_t total_bytes)
{
    /* A large thin disk stops growing while it leaves this much to others. */
    const uint64_t left = clamp(total_bytes / LEFT_TO_OTHERS_PARTS, 0, LEFT_TO_OTHERS_MAX);

    return clamp(left + LEAD_BYTES, disk_space_reserve(total_bytes), UINT64_MAX);
}

bool disk_space_is_low(uint64_t total_bytes, uint64_t free_bytes)
{
    return free_bytes < total_bytes / LOW_PARTS || free_bytes < 2 * disk_space_reserve(total_bytes);
}

bool disk_space_lacks_inodes(uint64_t total_inodes, uint64_t free_inodes)
{
    return total_inodes != 0 && free_inodes < FREE_INODES_MIN;
}

struct disk_allowance disk_space_allowance(const struct disk_demand *demand)
{
    /* A large disk stops growing first, so that VMs which write little can continue. */
    const uint64_t left = clamp(demand->used_bytes / LEFT_TO_OTHERS_PARTS, 0, LEFT_TO_OTHERS_MAX);
    const uint64_t above = demand->spare_bytes > left ? demand->spare_bytes - left : 0;
    const uint64_t usable = above - above / (LEFT_TO_OTHERS_PARTS + 1);
    const uint64_t interval_ms = clamp(usable / 2 / DISK_SPACE_BYTES_PER_MS,
                                       DISK_SPACE_INTERVAL_MIN_MS, DISK_SPACE_INTERVAL_MAX_MS);
    /* The other VMs may take this much before the next check, so it is divided among all. */
    const uint64_t contested = clamp((interval_ms + LATE_MS) * DISK_SPACE_BYTES_PER_MS, 0, usable);
    const uint64_t share = contested / (demand->disks > 0 ? demand->disks : 1);
    /* An allowance that is only a share holds for any length of time. */
    const bool may_wait = contested == usable && !demand->growing;

    return (struct disk_allowance){
        .bytes = clamp(usable - contested + share, DISK_SPACE_ALLOWANCE_MIN, usable),
        .is_share = contested == usable,
        .interval_ms = may_wait ? IDLE_INTERVAL_MS : (int64_t)interval_ms};
}
