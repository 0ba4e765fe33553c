/*
 * machine - the state and the free capacity of a machine. The edge, the command line, the HTTP API
 * and the dashboard all take them from here, so that they agree. Pure.
 */
#ifndef FLY_WIRE_MACHINE_H
#define FLY_WIRE_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/reservation.h"
#include "proto/model/care.h"

enum { FLY_LIST_MACHINES_MAX = 1000 }; /* names in ListRequest.machines */

/* "unreachable": its slice's owner cannot be asked, and what else is said of it was true when the
 * owner was last heard; "cordoned": takes no new VMs; "cleaning" and "down": care.h; "full": no
 * memory is free; "free". The first that is so. Cores do not count, because a VM that shares the
 * CPU needs no free core. */
const char *machine_state(bool reachable, bool cordoned, enum care_state care,
                          uint64_t memory_free_bytes);

/* Messages carry free CPU time as whole cores, which every release reads, and the rest. */
static inline uint64_t machine_millicores(uint64_t cores, uint64_t extra_millicores)
{
    return cores * MILLICORES + extra_millicores;
}

/* Of a machine, a candidate, a region or a slice, as a struct or a protobuf message. */
#define MILLICORES_FREE(m) machine_millicores((m)->cores_free, (m)->extra_millicores_free)

struct machine_status {
    const char *state; /* of machine_state */
    uint64_t millicores_free;
    uint64_t memory_free_bytes;
};

/* `reachable` must come from catalog_slice_reachable: a slice that another peer has taken over
 * answers, although its machines are down. */
static inline struct machine_status machine_status(bool reachable, bool cordoned,
                                                   enum care_state care, uint64_t millicores_free,
                                                   uint64_t memory_free_bytes)
{
    return (struct machine_status){machine_state(reachable, cordoned, care, memory_free_bytes),
                                   millicores_free, memory_free_bytes};
}

#define MACHINE_STATUS(m, reachable)                                                               \
    machine_status(reachable, (m)->cordoned, machine_care_state((m)->care), MILLICORES_FREE(m),    \
                   (m)->memory_free_bytes)

/* If several slices have a machine, totals count only the copy with the highest rank. */
static inline uint32_t machine_copy_rank(bool has_vms, bool cordoned, uint32_t slice)
{
    return (uint32_t)has_vms << 25 | (uint32_t)!cordoned << 24 | (slice & 0xffffff);
}

#endif
