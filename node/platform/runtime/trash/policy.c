#include "node/platform/runtime/trash/policy.h"

#include "proto/base/disk_space.h"

int64_t trash_shortfall(uint64_t total_bytes, uint64_t spare_bytes)
{
    return (int64_t)disk_space_margin(total_bytes) - (int64_t)spare_bytes;
}

int64_t trash_interval_ms(int64_t shortfall)
{
    const int64_t ms = -shortfall / DISK_SPACE_BYTES_PER_MS;

    if (ms < DISK_SPACE_INTERVAL_MIN_MS) {
        return DISK_SPACE_INTERVAL_MIN_MS;
    }
    return ms < DISK_SPACE_INTERVAL_MAX_MS ? ms : DISK_SPACE_INTERVAL_MAX_MS;
}
