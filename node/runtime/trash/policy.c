#include "node/runtime/trash/policy.h"

#include "proto/base/disk_space.h"

#define LEFT_MAX (UINT64_C(1) << 30)

enum { LEFT_PARTS = 8, LEAD_BYTES = 64 << 20 };

int64_t trash_shortfall(uint64_t total_bytes, uint64_t spare_bytes)
{
    /* A large thin disk stops growing while it leaves this much to others (disk_space.h). */
    const uint64_t left = total_bytes / LEFT_PARTS < LEFT_MAX ? total_bytes / LEFT_PARTS : LEFT_MAX;
    const uint64_t reserve = disk_space_reserve(total_bytes);
    const uint64_t margin = left + LEAD_BYTES > reserve ? left + LEAD_BYTES : reserve;

    return (int64_t)margin - (int64_t)spare_bytes;
}

int64_t trash_interval_ms(int64_t shortfall)
{
    const int64_t ms = -shortfall / DISK_SPACE_BYTES_PER_MS;

    if (ms < DISK_SPACE_INTERVAL_MIN_MS) {
        return DISK_SPACE_INTERVAL_MIN_MS;
    }
    return ms < DISK_SPACE_INTERVAL_MAX_MS ? ms : DISK_SPACE_INTERVAL_MAX_MS;
}
