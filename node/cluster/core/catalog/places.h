/*
 * places - the catalog's machines by number, for a reader that keeps facts of its own about them.
 *
 * A machine keeps its place for as long as it exists. A set of machines has a bit for each place.
 * Pure.
 */
#ifndef FLY_NODE_CLUSTER_CORE_CATALOG_PLACES_H
#define FLY_NODE_CLUSTER_CORE_CATALOG_PLACES_H

#include "node/cluster/core/catalog/catalog.h"
#include "proto/model/placing.h"

#define CATALOG_NO_PLACE UINT32_MAX

enum { CATALOG_CHANGES_KEPT = 4096 };

struct catalog_place {
    uint32_t slice; /* 0: the place has no machine */
    bool reachable;
    const struct catalog_region *region;
};

/* Every place is below this number, which never shrinks. */
uint32_t catalog_place_count(const struct catalog *c);
struct catalog_place catalog_place_read(const struct catalog *c, uint32_t place,
                                        struct catalog_machine *out);
/* Empty if the place has no machine. */
const char *catalog_place_name(const struct catalog *c, uint32_t place);
uint32_t catalog_place_of(const struct catalog *c, uint32_t slice, const char *name);

/* Moves on when a machine comes or goes, or gets another size, other labels or other devices. */
uint64_t catalog_layout(const struct catalog *c);
/* Counts the changes of machines and of their VMs. */
uint64_t catalog_change_count(const struct catalog *c);
/* The place of one of the last CATALOG_CHANGES_KEPT changes, which are numbered from 0. */
uint32_t catalog_change_at(const struct catalog *c, uint64_t number);

/* These add to a set. */
void catalog_add_named(const struct catalog *c, const char *name, uint64_t *set);
/* At least the machines that meet the conditions. False: none of those is about a rare label. */
bool catalog_add_matching(const struct catalog *c, const char *where, uint64_t *set);
/* Of each slice and region, the best `count` open machines that have room and no booking. `order`
 * is that of a `struct preference`. */
void catalog_add_best(const struct catalog *c, const struct placing_spec *spec, unsigned order,
                      uint32_t count, uint64_t *set);

#endif
