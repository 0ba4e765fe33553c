#include "proto/model/preference.h"

enum {
    RESERVES = 1 << 0,
    FEWEST_CORES = 1 << 1,
    NO_DEVICES = 1 << 2,
    FEWEST_DEVICES = 1 << 3,
    CORES_BITS = 26,
    CORES_MASK = (1 << CORES_BITS) - 1,
};

_Static_assert(DEVICES_MAX < 1 << (PREFERENCE_MERIT_BITS - CORES_BITS), "the devices fit");

unsigned preference_order(const struct vm_terms *terms, enum vm_packing packing)
{
    if (terms == NULL || !vm_terms_given(terms)) {
        return 0;
    }
    if (devices_given(&terms->devices)) {
        return packing == PACKING_SPREAD ? RESERVES : RESERVES | FEWEST_DEVICES | FEWEST_CORES;
    }
    return RESERVES | NO_DEVICES | (packing_takes_least(packing, terms->whole) ? FEWEST_CORES : 0U);
}

uint64_t preference_merit(unsigned order, const struct devices *devices, uint64_t millicores_free)
{
    const uint64_t cores = millicores_free < CORES_MASK ? millicores_free : CORES_MASK;
    uint64_t spares = (order & NO_DEVICES) != 0 && !devices_given(devices);

    if ((order & FEWEST_DEVICES) != 0) {
        spares = DEVICES_MAX;
        for (size_t i = 0; i < FLY_DEVICE_KINDS_MAX && devices->kinds[i].count != 0; i++) {
            for (uint64_t rest = devices->kinds[i].numbers; rest != 0; rest &= rest - 1) {
                spares--;
            }
        }
    }
    return spares << CORES_BITS | ((order & FEWEST_CORES) != 0 ? CORES_MASK - cores : cores);
}
