/*
 * rooms - machines by region and free cores, so that the one with the most or the least that takes
 * a VM is found in O(log machines), however full they are.
 *
 * A treap (Seidel and Aragon 1996) over all machines. Each node knows the most free memory below
 * it, so that a search passes over whole branches that lack memory. Of machines with equally many
 * free cores the one that changed last is the last to be found as the freest: they take turns.
 * Pure; memory is one zeroed block.
 */
#ifndef FLY_PROTO_BASE_ROOMS_H
#define FLY_PROTO_BASE_ROOMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/rng.h"

enum { ROOMS_REGION_SIZE = 16 };

/* What a machine can still take. */
struct room {
    char region[ROOMS_REGION_SIZE]; /* padded with zeros */
    uint32_t cores;                 /* in any unit */
    uint32_t section;               /* a part of the region that a search finds only if it asks */
    uint64_t memory_bytes;
};

struct rooms {
    struct rooms_node *nodes; /* by machine, + 1 */
    uint32_t root;
    uint64_t turn;  /* of the next change; counts down */
    uint64_t clock; /* each search advances it (rooms_search.h) */
    bool
        by_memory; /* memory orders equal machines, instead of turns; set it before the first put */
    struct fly_rng rng;
};

size_t rooms_size(uint32_t machines_max);
void rooms_init(struct rooms *r, void *memory, uint64_t seed);
/* NULL: the machine takes nothing. */
void rooms_put(struct rooms *r, uint32_t machine, const struct room *room);
/* The machine of the region that takes `wanted` and has the most free cores, or the least;
 * UINT32_MAX: none does. */
uint32_t rooms_find(const struct rooms *r, const struct room *wanted, bool least);
/* The machine of the region with the most free cores, whatever its memory; UINT32_MAX: none. */
uint32_t rooms_last(const struct rooms *r, const struct room *region);

#endif
