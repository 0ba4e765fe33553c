/*
 * machine_room - counts the reservations of a machine's VMs. Amounts come from RESERVED. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_MACHINE_ROOM_H
#define FLY_NODE_SLICE_CORE_STATE_MACHINE_ROOM_H

#include "node/slice/core/state/state.h"
#include "proto/base/check.h"

static inline bool machine_has_room(const struct slice_machine *m, struct reservation amount)
{
    return m->cores * MILLICORES - m->millicores_used >= amount.millicores &&
           m->memory_bytes - m->memory_used_bytes >= amount.memory_bytes;
}

static inline void machine_charge(struct slice_machine *m, struct reservation amount)
{
    m->millicores_used += amount.millicores;
    m->cores_used = (uint32_t)cores_rounded_up(m->millicores_used);
    m->memory_used_bytes += amount.memory_bytes;
    m->vm_count++;
}

/* Counts all of the machine as used, whatever the size of its one VM. */
static inline void machine_fill(struct slice_machine *m)
{
    m->whole = true;
    m->cores_used = m->cores;
    m->millicores_used = m->cores * MILLICORES;
    m->memory_used_bytes = m->memory_bytes;
}

static inline void machine_refund(struct slice_machine *m, struct reservation amount)
{
    if (m->whole) {
        amount = (struct reservation){m->millicores_used, m->memory_used_bytes};
        m->whole = false;
    }
    FLY_CHECK(m->millicores_used >= amount.millicores &&
              m->memory_used_bytes >= amount.memory_bytes);
    m->millicores_used -= amount.millicores;
    m->cores_used = (uint32_t)cores_rounded_up(m->millicores_used);
    m->memory_used_bytes -= amount.memory_bytes;
    m->vm_count--;
}

static inline void machine_note_lease(struct slice_machine *m, int64_t lease_s)
{
    if (lease_s > m->lease_s) {
        m->lease_s = lease_s < FLY_LEASE_MAX_S ? (uint32_t)lease_s : FLY_LEASE_MAX_S;
    }
}

static inline void machine_add_lease(struct slice_machine *m, int64_t lease_s)
{
    m->leases++;
    machine_note_lease(m, lease_s);
}

static inline void machine_drop_lease(struct slice_machine *m)
{
    m->leases--;
    m->lease_s = m->leases > 0 ? m->lease_s : 0;
}

/* Whether it takes no VM, although nothing may use its room. */
static inline bool machine_is_shut(const struct slice_machine *m)
{
    return m->down || m->sealed;
}

static inline bool machine_needs_care(const struct slice_machine *m)
{
    return m->cleanings > 0 || machine_is_shut(m);
}

/* These three are what the slice tells others. */
static inline uint32_t machine_cores_free(const struct slice_machine *m)
{
    return machine_is_shut(m) ? 0 : m->cores - m->cores_used;
}

static inline uint64_t machine_memory_free(const struct slice_machine *m)
{
    return machine_is_shut(m) ? 0 : m->memory_bytes - m->memory_used_bytes;
}

/* The free part of the core that `cores_used` has rounded up. */
static inline uint16_t machine_extra_millicores(const struct slice_machine *m)
{
    return machine_is_shut(m) ? 0 : (uint16_t)(m->cores_used * MILLICORES - m->millicores_used);
}

#endif
