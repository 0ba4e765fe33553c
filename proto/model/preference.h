/*
 * preference - which of the machines with room a reservation gets. An owner's book and an edge's
 * catalog share it, so that slices compete by the rule that holds inside each. Pure.
 *
 * Scarce machines stay free: a reservation without devices prefers a machine without any, and one
 * with devices the machine with the fewest free ones. Free cores decide next. Among machines that
 * are still equal, the one that was used longest ago wins.
 */
#ifndef FLY_PROTO_MODEL_PREFERENCE_H
#define FLY_PROTO_MODEL_PREFERENCE_H

#include "proto/model/devices.h"

enum { PREFERENCE_MERIT_BITS = 33 };

/* As rooms_query.order: 0 for a plain launch, which has no such preference. `terms` may be NULL. */
unsigned preference_order(const struct vm_terms *terms, enum vm_packing packing);
/* The better machine has the higher merit. */
uint64_t preference_merit(unsigned order, const struct devices *devices, uint64_t millicores_free);

#endif
