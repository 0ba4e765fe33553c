/*
 * pressure - a thread of the agent that kills a VM above its memory reservation before the host
 * runs out of memory. Shell; victim.h decides.
 *
 * The kernel's own killer acts only after the page cache is gone and every program has stalled, and
 * it knows no reservations. It remains the fallback while no agent runs (keeper/oci/shares.h).
 */
#ifndef FLY_NODE_RUNTIME_AGENT_PRESSURE_PRESSURE_H
#define FLY_NODE_RUNTIME_AGENT_PRESSURE_PRESSURE_H

#include <stdint.h>

struct pressure;

/* `vms` holds the VMs' directories, and is borrowed. The thread starts with the first VM that
 * shares memory. Any thread may call the other functions. */
struct pressure *pressure_create(int vms);
/* NULL is allowed. */
void pressure_destroy(struct pressure *p);
/* `offered_bytes` is the capacity of the VM's machine; 0: unknown. */
void pressure_track(struct pressure *p, uint64_t vm, uint64_t reserved_bytes, uint64_t limit_bytes,
                    uint64_t offered_bytes);
void pressure_forget(struct pressure *p, uint64_t vm);

#endif
