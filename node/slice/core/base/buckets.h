/*
 * buckets - hash -> slot numbers, by linear hashing (Litwin 1980): the table grows by one bucket at
 * a time, so that no insertion waits for a whole table to be copied, and its memory follows the
 * number of items.
 *
 * Items with one hash are chained through `links`, which stands beside them. The owner of the items
 * tells their hashes again and compares their keys. Memory is one zeroed block: what was never used
 * costs address space only. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_BASE_BUCKETS_H
#define FLY_NODE_SLICE_CORE_BASE_BUCKETS_H

#include <stddef.h>
#include <stdint.h>

enum { BUCKETS_AHEAD = 16 };

struct buckets {
    uint32_t *heads; /* by bucket: its first slot + 1; 0: none */
    uint32_t *links; /* by slot: the next of its bucket, + 1 */
    uint32_t used;   /* buckets */
    uint32_t count;  /* items */
    uint32_t load;   /* items a bucket, on the average */
    uint32_t (*hash)(const void *user, uint32_t slot);
    const void *user;
    struct {
        uint32_t entry;
        uint32_t bucket;
    } ahead[BUCKETS_AHEAD]; /* on their way in, by `later` */
    uint32_t later;
};

size_t buckets_size(uint32_t slot_max, uint32_t load);
/* hash: of an item that is in the table; always the same while it is. */
void buckets_init(struct buckets *b, void *memory, uint32_t slot_max, uint32_t load,
                  uint32_t (*hash)(const void *user, uint32_t slot), const void *user);
/* So many items are about to come: the table need not grow under them. Only while it is empty. */
void buckets_expect(struct buckets *b, uint32_t count);
void buckets_add(struct buckets *b, uint32_t slot);
/* The same for many in a row, as many as were expected: each waits a little for its place in
 * memory, and is found after buckets_settle. Nothing else may happen in between. */
void buckets_add_later(struct buckets *b, uint32_t slot);
void buckets_settle(struct buckets *b);
/* An item of this hash will soon be asked for: its bucket may be fetched from memory. */
void buckets_prefetch(const struct buckets *b, uint32_t hash);
/* FLY_CHECKs that it is there. */
void buckets_drop(struct buckets *b, uint32_t slot);
/* The slots that may have this hash, one after the other; UINT32_MAX: no more. */
uint32_t buckets_first(const struct buckets *b, uint32_t hash);
uint32_t buckets_next(const struct buckets *b, uint32_t hash, uint32_t slot);

#endif
