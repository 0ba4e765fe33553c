#include "node/platform/runtime/agent/pressure/victim.h"

enum {
    SETTLE_MS = 10000,
    GROWTH_WEIGHT = 3,
    SPARE_PART = 32, /* of MemTotal stays available, within these bounds: */
    SPARE_MIN = 48000000,
    SPARE_MAX = 512000000,
    GROWTH_PER_MS = 1000000, /* bytes that one process can allocate */
    PAUSE_MIN_MS = 50,
    PAUSE_MAX_MS = 2000,
    PAUSE_PER_COST = 200,
};

static int64_t clamp(int64_t value, int64_t low, int64_t high)
{
    return value < low ? low : value > high ? high : value;
}

void victim_measure(struct victim_vm *vm, uint64_t used_bytes, int64_t passed_ms)
{
    const uint64_t ms = (uint64_t)clamp(passed_ms, 0, SETTLE_MS);

    if (vm->settled_bytes < vm->used_bytes) {
        vm->settled_bytes += (vm->used_bytes - vm->settled_bytes) * ms / SETTLE_MS;
    }
    vm->used_bytes = used_bytes;
    vm->settled_bytes = vm->settled_bytes < used_bytes ? vm->settled_bytes : used_bytes;
}

int64_t victim_headroom(const struct victim_host *host, const struct victim_vm *vms, size_t count)
{
    const int64_t spare = clamp((int64_t)(host->total_bytes / SPARE_PART), SPARE_MIN, SPARE_MAX);
    const int64_t of_host =
        host->total_bytes != 0 ? (int64_t)host->available_bytes - spare : INT64_MAX;
    int64_t of_offer = host->offered_bytes != 0 ? (int64_t)host->offered_bytes : INT64_MAX;

    for (size_t i = 0; i < count; i++) {
        of_offer -= (int64_t)vms[i].used_bytes;
    }
    return of_offer < of_host ? of_offer : of_host;
}

static uint64_t score(const struct victim_vm *vm)
{
    if (!vm->shares || vm->used_bytes <= vm->reserved_bytes) {
        return 0;
    }
    const uint64_t excess = vm->used_bytes - vm->reserved_bytes;
    const uint64_t growth = vm->used_bytes - vm->settled_bytes;

    return excess + GROWTH_WEIGHT * (growth < excess ? growth : excess);
}

const struct victim_vm *victim_choose(const struct victim_vm *vms, size_t count)
{
    const struct victim_vm *worst = NULL;

    for (size_t i = 0; i < count; i++) {
        if (score(&vms[i]) > (worst != NULL ? score(worst) : 0)) {
            worst = &vms[i];
        }
    }
    return worst;
}

int64_t victim_pause_ms(int64_t headroom_bytes, int64_t cost_us)
{
    const int64_t safe_ms = headroom_bytes / GROWTH_PER_MS;
    const int64_t cheap_ms = cost_us * PAUSE_PER_COST / 1000;

    return clamp(safe_ms > cheap_ms ? safe_ms : cheap_ms, PAUSE_MIN_MS, PAUSE_MAX_MS);
}
