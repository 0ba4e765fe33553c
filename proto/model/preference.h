/*
 * preference - which of the machines with room a reservation gets. An owner's book, an edge's
 * catalog and the line share it, so that slices compete by the rule that holds inside each. Pure.
 *
 * Devices stay usable. A reservation without devices prefers a machine without any. On the other
 * machines, a share avoids stranding free devices without cores, and then fills the machine with
 * the fewest free devices, so that large servers stay empty. Free cores decide next. Among machines
 * that are still equal, the one that was used longest ago wins.
 */
#ifndef FLY_PROTO_MODEL_PREFERENCE_H
#define FLY_PROTO_MODEL_PREFERENCE_H

#include "proto/base/rooms_search.h"
#include "proto/model/devices.h"

enum {
    PREFERENCE_MERIT_BITS = 33,
    /* A free device with fewer free cores is stranded. Packing hardly changes from 2 to 8. */
    PREFERENCE_DEVICE_CORES = 4,
};

struct preference {
    unsigned order;   /* as rooms_query.order; 0: a plain launch, which has no such preference */
    uint32_t devices; /* these two: what the reservation takes */
    uint64_t millicores;
};

/* What is free on a machine. */
struct preference_machine {
    struct devices devices;
    uint64_t millicores;
};

/* `terms` may be NULL. */
struct preference preference_of(const struct vm_terms *terms, enum vm_packing packing,
                                uint64_t millicores);
/* The better machine has the higher merit. */
uint64_t preference_merit(const struct preference *p, const struct devices *devices,
                          uint64_t millicores_free);
/* The part of the merit that does not depend on the reservation's size, for the `ranks_before` of a
 * search tree. */
uint64_t preference_rank(unsigned order, const struct devices *devices, uint64_t millicores_free);

typedef void preference_describe(const void *user, uint32_t machine,
                                 struct preference_machine *out);
/* Finds the machine with the highest merit in a tree that is ranked by preference_rank. It sets the
 * query's order. False: no machine has room. */
bool preference_search(const struct preference *p, struct rooms_search *search,
                       struct rooms_query query, preference_describe *describe, const void *user,
                       uint32_t *best);

#endif
