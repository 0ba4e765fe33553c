/*
 * victim - decides whether a host is short of memory, and which VM it kills then. Pure.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_PRESSURE_VICTIM_H
#define FLY_NODE_RUNTIME_AGENT_PRESSURE_VICTIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct victim_vm {
    uint64_t id;
    uint64_t reserved_bytes;
    bool shares;            /* its limit is above its reservation */
    uint64_t used_bytes;    /* that the kernel cannot reclaim */
    uint64_t settled_bytes; /* follows `used_bytes` slowly */
};

struct victim_host {
    uint64_t offered_bytes;   /* to VMs; 0: unknown */
    uint64_t total_bytes;     /* MemTotal; 0: unknown */
    uint64_t available_bytes; /* MemAvailable */
};

/* Records a measurement, `passed_ms` after the previous one. */
void victim_measure(struct victim_vm *vm, uint64_t used_bytes, int64_t passed_ms);
/* How much more the VMs may use. Negative: the host is short of memory. */
int64_t victim_headroom(const struct victim_host *host, const struct victim_vm *vms, size_t count);
/* The VM that is furthest above its reservation, where recent growth counts four times, so that a
 * leak goes before a large but steady neighbour. NULL: every VM is within its reservation. */
const struct victim_vm *victim_choose(const struct victim_vm *vms, size_t count);
/* When to measure again: before fast growth uses up the headroom, but with at most 0.5% of a core
 * if a measurement takes `cost_us`. */
int64_t victim_pause_ms(int64_t headroom_bytes, int64_t cost_us);

#endif
