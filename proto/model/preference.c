#include "proto/model/preference.h"

enum {
    RESERVES = 1 << 0,
    FEWEST_CORES = 1 << 1,
    NO_DEVICES = 1 << 2,
    FEWEST_DEVICES = 1 << 3, /* on a machine with devices, this implies FEWEST_CORES */
    STRANDS_NONE = 1 << 4,   /* only with FEWEST_DEVICES */
    CORES_BITS = 25,
    CORES_MASK = (1 << CORES_BITS) - 1,
    RANK_BITS = PREFERENCE_MERIT_BITS - 1,
};

_Static_assert(DEVICES_MAX + 1 < 1 << (RANK_BITS - CORES_BITS), "the devices fit");

static unsigned order_of(const struct vm_terms *terms, enum vm_packing packing)
{
    const bool has_devices = devices_given(&terms->devices);
    const unsigned order = RESERVES | (has_devices ? 0U : NO_DEVICES) |
                           (packing_takes_least(packing, terms->whole) ? FEWEST_CORES : 0U);

    if (packing == PACKING_SPREAD) {
        return order;
    }
    if (terms->whole) {
        return order | (has_devices ? FEWEST_DEVICES : 0U);
    }
    return order | FEWEST_DEVICES | STRANDS_NONE;
}

struct preference preference_of(const struct vm_terms *terms, enum vm_packing packing,
                                uint64_t millicores)
{
    struct preference p = {.millicores = millicores};

    if (terms != NULL && vm_terms_given(terms)) {
        p.order = order_of(terms, packing);
        for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX; i++) {
            p.devices += terms->devices.kinds[i].count;
        }
    }
    return p;
}

static uint32_t count_free(const struct devices *devices)
{
    uint32_t count = 0;

    for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && devices->kinds[i].count != 0; i++) {
        for (uint64_t rest = devices->kinds[i].numbers; rest != 0; rest &= rest - 1) {
            count++;
        }
    }
    return count;
}

uint64_t preference_rank(unsigned order, const struct devices *devices, uint64_t millicores_free)
{
    const uint64_t cores = millicores_free < CORES_MASK ? millicores_free : CORES_MASK;
    const bool fills = (order & FEWEST_DEVICES) != 0 && devices_given(devices);
    uint64_t tier = fills ? DEVICES_MAX - count_free(devices) : 0;

    if ((order & NO_DEVICES) != 0 && !devices_given(devices)) {
        tier = DEVICES_MAX + 1;
    }
    return tier << CORES_BITS | (fills || (order & FEWEST_CORES) != 0 ? CORES_MASK - cores : cores);
}

/* The free cores with which a machine takes the reservation, and strands no device. */
static uint64_t millicores_needed(const struct preference *p, const struct devices *devices)
{
    const uint32_t free = (p->order & STRANDS_NONE) != 0 ? count_free(devices) : 0;

    return free <= p->devices ? 0
                              : p->millicores + (uint64_t)(free - p->devices) *
                                                    PREFERENCE_DEVICE_CORES * MILLICORES;
}

uint64_t preference_merit(const struct preference *p, const struct devices *devices,
                          uint64_t millicores_free)
{
    const uint64_t strands_none = millicores_free >= millicores_needed(p, devices);

    return strands_none << RANK_BITS | preference_rank(p->order, devices, millicores_free);
}

/* A tree cannot keep a ranking for each size of reservation. But the machines behind one that would
 * strand a device have at least as many free devices, and so need at least as many cores. Asking
 * for those cores skips no better machine, and ends after at most one search for each number of
 * devices.
 */
bool preference_search(const struct preference *p, struct rooms_search *search,
                       struct rooms_query query, preference_describe *describe, const void *user,
                       uint32_t *best)
{
    query.order = p->order;
    if (rooms_rank(search, &query, best, 1) == 0) {
        return false;
    }
    for (uint32_t next = *best; (p->order & STRANDS_NONE) != 0;) {
        struct preference_machine machine;

        describe(user, next, &machine);
        const uint64_t needed = millicores_needed(p, &machine.devices);
        if (machine.millicores >= needed) {
            *best = next;
            break;
        }
        if (needed <= query.wanted.cores || needed > UINT32_MAX) {
            break;
        }
        query.wanted.cores = (uint32_t)needed;
        if (rooms_rank(search, &query, &next, 1) == 0) {
            break;
        }
    }
    return true;
}
