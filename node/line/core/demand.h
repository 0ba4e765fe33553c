/*
 * demand - what a waiter is going to launch, and how many of its VMs a machine takes. Pure.
 */
#ifndef FLY_NODE_LINE_CORE_DEMAND_H
#define FLY_NODE_LINE_CORE_DEMAND_H

#include "node/cluster/core/catalog/lookup.h"
#include "proto/model/region_list.h"

/* A machine as the line sees it. */
struct line_machine {
    struct catalog_machine machine;
    const struct catalog_host *host; /* NULL: it is a listed machine */
    bool closed;                     /* cordoned, unreachable, or listed in an offline region */
    bool region_open;                /* `any` includes its region */
};

/* Unused bytes are zero, so equal demands have equal bytes. */
struct line_demand {
    struct placing_spec spec; /* without `arch` */
    char arch[FLY_ARCH_SIZE];
    char where[FLY_WHERE_SIZE];
    char regions[REGION_LIST_MAX][FLY_REGION_SIZE];
    char candidates[REGION_LIST_MAX][FLY_NAME_SIZE];
    uint32_t region_count;
    uint32_t candidate_count;
    uint32_t count; /* of VMs; at least 1 */
    bool any_region;
    bool partial;
    bool one_each; /* its VMs avoid each other */
};

/* How many VMs must fit before the launch is worth a try. */
static inline uint32_t demand_needs(const struct line_demand *d)
{
    return d->partial ? 1 : d->count;
}

/* How many of the VMs the machine would take if it were open and empty. */
uint64_t demand_capacity(const struct line_demand *d, const struct line_machine *m);
/* How many of them a machine with some capacity takes now. */
uint64_t demand_fits(const struct line_demand *d, const struct line_machine *m);
/* The launch prefers the machine with the higher value. */
uint64_t demand_preference(const struct line_demand *d, const struct line_machine *m);
/* Whether the launch may be confined to candidates. Those are filled in order, which would defeat
 * the packing of several VMs. */
bool demand_takes_candidates(const struct line_demand *d);

#endif
