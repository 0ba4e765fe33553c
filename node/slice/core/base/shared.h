/*
 * shared - short strings that many records have in common, each stored once and counted.
 *
 * Users, machines and names stand in records as numbers of 24 bits. A picture of the strings (see
 * chunks.h) is taken and dropped together with that of the records. Memory is one zeroed block.
 * Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_BASE_SHARED_H
#define FLY_NODE_SLICE_CORE_BASE_SHARED_H

#include "node/slice/core/base/buckets.h"
#include "node/slice/core/base/chunks.h"

enum { SHARED_BYTES = 79, SHARED_MAX = (1 << 24) - 1, SHARED_RECENT = 16 };

struct shared_string {
    uint32_t refs; /* 0: free, and `bytes` begin with the next free number */
    uint8_t size;
    char bytes[SHARED_BYTES];
};

struct shared {
    struct chunks strings;
    struct buckets by_hash;
    uint32_t max;
    uint32_t used;  /* numbers that were ever given */
    uint32_t count; /* strings that somebody has */
    uint32_t free;
    uint64_t seed;
    uint32_t recent[SHARED_RECENT]; /* numbers that were found last: the next record has them too */
};

size_t shared_size(uint32_t max);
/* max: 1..SHARED_MAX. The place of `s` must not change: its table refers to it. */
void shared_init(struct shared *s, void *memory, uint32_t max, uint64_t seed);
/* The number of these bytes, for one user more; 0 for none at all. FLY_CHECKs that there is room.
 */
uint32_t shared_take(struct shared *s, const void *bytes, size_t size);
void shared_give_back(struct shared *s, uint32_t number);
/* 0: nobody has them. */
uint32_t shared_find(const struct shared *s, const void *bytes, size_t size);
/* For one user more of a number that somebody has. */
void shared_take_again(struct shared *s, uint32_t number);
/* Whether this is the text of a number that somebody has. */
bool shared_is(const struct shared *s, uint32_t number, const char *text);
/* The string of a number; an empty one for 0. `pictured`: as it was when the picture was taken. */
const struct shared_string *shared_at(const struct shared *s, uint32_t number, bool pictured);

#endif
