/* rooms_parts - the nodes of the tree, which rooms.c changes and rooms_search.c reads. */
#ifndef FLY_PROTO_BASE_ROOMS_PARTS_H
#define FLY_PROTO_BASE_ROOMS_PARTS_H

#include "proto/base/bytes.h"
#include "proto/base/rooms.h"

enum side { LOW = 0, HIGH = 1 };

struct rooms_node {
    struct room room;
    uint64_t memory_most; /* in this node and below */
    uint32_t child[2];
    uint32_t parent;
    uint32_t priority; /* none below has a higher one; 0: the machine is not here */
    uint64_t turn;     /* among equals */
    uint64_t changed;  /* the clock at the last change in this node or below */
};

/* The machines of a branch that pass one filter. The bounds are valid only if there are any. */
struct rooms_summary {
    uint64_t made;            /* the clock at that time */
    uint64_t memory_bytes[2]; /* the least and the most */
    uint32_t cores[2];
    uint32_t first; /* the machine that wins a tie */
    uint32_t count;
    uint32_t limit_sum;
    uint8_t limit[2];
    uint8_t own; /* the limit of the branch's top node */
};

static inline int rooms_compare(const struct room *a, uint64_t a_turn, const struct room *b,
                                uint64_t b_turn)
{
    for (size_t i = 0; i < sizeof a->region;
         i += sizeof(uint64_t)) { /* any order of regions does */
        const uint64_t x = fly_load_u64((const uint8_t *)a->region + i);
        const uint64_t y = fly_load_u64((const uint8_t *)b->region + i);
        if (x != y) {
            return x < y ? -1 : 1;
        }
    }
    if (a->section != b->section) {
        return a->section < b->section ? -1 : 1;
    }
    if (a->cores != b->cores) {
        return a->cores < b->cores ? -1 : 1;
    }
    return a_turn < b_turn ? -1 : a_turn > b_turn;
}

#endif
