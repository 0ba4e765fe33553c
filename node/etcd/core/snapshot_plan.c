#include "node/etcd/core/snapshot_plan.h"

enum {
    DUE_ENTRIES = 4096,
    DUE_BYTES = 8 << 20,
    GROWTH = 5,             /* the log must also have grown by a fifth of the state */
    RECHECK_MS = 60000,     /* a few small entries can empty a large state */
    SMALL_BYTES = 4 << 20,  /* a smaller snapshot is always stored */
    REPLAY_ENTRIES = 32768, /* limits the time to load a log, and etcd's index of keys */
    KEPT_ENTRIES = 1024,
    KEPT_BYTES = 16 << 20,
};

bool snapshot_plan_due(struct log_span since, uint64_t state_bytes, int64_t age_ms)
{
    if (since.entries > 0 && state_bytes > SMALL_BYTES && age_ms >= RECHECK_MS) {
        return true;
    }
    return (since.entries >= DUE_ENTRIES || since.bytes >= DUE_BYTES) &&
           since.bytes * GROWTH >= state_bytes;
}

bool snapshot_plan_pays(struct log_span log, uint64_t stored_bytes, uint64_t state_bytes)
{
    return state_bytes <= SMALL_BYTES || 2 * (stored_bytes + log.bytes) >= 3 * state_bytes ||
           (log.entries >= REPLAY_ENTRIES && log.bytes * GROWTH >= stored_bytes);
}

uint32_t snapshot_plan_kept(struct log_span log)
{
    const uint64_t fit = log.bytes > 0 ? KEPT_BYTES * log.entries / log.bytes : KEPT_ENTRIES;

    return fit < KEPT_ENTRIES ? (uint32_t)fit : KEPT_ENTRIES;
}
