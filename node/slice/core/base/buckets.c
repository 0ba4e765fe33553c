#include "node/slice/core/base/buckets.h"

#include "proto/base/check.h"

/* An entry: a slot + 1; above it whether others may follow, and a little of its item's hash, so
 * that most other items are passed over without a look at them or at their links; 0: none. */
enum { SLOT_BITS = 26, MORE = 1 << SLOT_BITS, HASH_AT = SLOT_BITS + 1 };

static size_t aligned(size_t size)
{
    return (size + 15) & ~(size_t)15;
}

static size_t heads_size(uint32_t slot_max, uint32_t load)
{
    return aligned(((size_t)slot_max / load + 2) * sizeof(uint32_t));
}

size_t buckets_size(uint32_t slot_max, uint32_t load)
{
    return heads_size(slot_max, load) + aligned((size_t)slot_max * sizeof(uint32_t));
}

void buckets_init(struct buckets *b, void *memory, uint32_t slot_max, uint32_t load,
                  uint32_t (*hash)(const void *user, uint32_t slot), const void *user)
{
    FLY_CHECK(slot_max < UINT32_C(1) << SLOT_BITS);
    uint8_t *links = (uint8_t *)memory + heads_size(slot_max, load);

    *b = (struct buckets){.heads = memory,
                          .links = (uint32_t *)(void *)links,
                          .used = 1,
                          .load = load,
                          .hash = hash,
                          .user = user};
}

/* The largest power of two that is not above n. */
static uint32_t floor_power(uint32_t n)
{
    return UINT32_C(1) << (31 - __builtin_clz(n));
}

/* With 2^k <= used < 2^(k+1) buckets, those that were not split yet take two values of bit k. */
static uint32_t bucket_of(const struct buckets *b, uint32_t hash)
{
    uint32_t low = floor_power(b->used) - 1;
    uint32_t bucket = hash & (low << 1 | 1);

    return bucket < b->used ? bucket : hash & low;
}

static uint32_t entry_of(uint32_t slot, uint32_t hash)
{
    return (slot + 1) | (hash * UINT32_C(0x9e3779b1)) >> HASH_AT << HASH_AT;
}

static uint32_t slot_in(uint32_t entry)
{
    return (entry & ((UINT32_C(1) << SLOT_BITS) - 1)) - 1;
}

static uint32_t behind(const struct buckets *b, uint32_t entry)
{
    return (entry & MORE) != 0 ? b->links[slot_in(entry)] : 0;
}

static void put_first(struct buckets *b, uint32_t bucket, uint32_t entry)
{
    b->links[slot_in(entry)] = b->heads[bucket];
    b->heads[bucket] = entry | (b->heads[bucket] != 0 ? MORE : 0);
}

/* Divides the next bucket between itself and a new one. */
static void split(struct buckets *b)
{
    uint32_t old = b->used - floor_power(b->used);
    uint32_t at = b->heads[old];

    b->heads[old] = 0;
    b->used++;
    while (at != 0) {
        uint32_t slot = slot_in(at);
        uint32_t hash = b->hash(b->user, slot);
        at = behind(b, at);
        put_first(b, bucket_of(b, hash), entry_of(slot, hash));
    }
}

void buckets_expect(struct buckets *b, uint32_t count)
{
    FLY_CHECK(b->count == 0);
    b->used = count / b->load + 1;
}

void buckets_add(struct buckets *b, uint32_t slot)
{
    if (++b->count > (uint64_t)b->used * b->load) {
        split(b);
    }
    uint32_t hash = b->hash(b->user, slot);
    put_first(b, bucket_of(b, hash), entry_of(slot, hash));
}

void buckets_add_later(struct buckets *b, uint32_t slot)
{
    const uint32_t at = b->later % BUCKETS_AHEAD;

    FLY_CHECK(++b->count <= (uint64_t)b->used * b->load);
    if (b->later++ >= BUCKETS_AHEAD) {
        put_first(b, b->ahead[at].bucket, b->ahead[at].entry);
    }
    uint32_t hash = b->hash(b->user, slot);
    b->ahead[at].entry = entry_of(slot, hash);
    b->ahead[at].bucket = bucket_of(b, hash);
    __builtin_prefetch(&b->heads[b->ahead[at].bucket], 1);
}

void buckets_settle(struct buckets *b)
{
    uint32_t left = b->later < BUCKETS_AHEAD ? b->later : BUCKETS_AHEAD;

    for (; left > 0; left--) {
        const uint32_t at = (b->later - left) % BUCKETS_AHEAD;
        put_first(b, b->ahead[at].bucket, b->ahead[at].entry);
    }
    b->later = 0;
}

void buckets_prefetch(const struct buckets *b, uint32_t hash)
{
    __builtin_prefetch(&b->heads[bucket_of(b, hash)], 1);
}

void buckets_drop(struct buckets *b, uint32_t slot)
{
    uint32_t *at = &b->heads[bucket_of(b, b->hash(b->user, slot))];

    while (slot_in(*at) != slot) {
        FLY_CHECK(*at != 0);
        at = &b->links[slot_in(*at)];
    }
    *at = behind(b, *at);
    b->count--;
}

/* The first of these entries whose item may have the hash. */
static uint32_t look(const struct buckets *b, uint32_t entry, uint32_t hash)
{
    const uint32_t wanted = entry_of(0, hash) >> HASH_AT;

    while (entry != 0 && entry >> HASH_AT != wanted) {
        entry = behind(b, entry);
    }
    return entry != 0 ? slot_in(entry) : UINT32_MAX;
}

uint32_t buckets_first(const struct buckets *b, uint32_t hash)
{
    return look(b, b->heads[bucket_of(b, hash)], hash);
}

uint32_t buckets_next(const struct buckets *b, uint32_t hash, uint32_t slot)
{
    return look(b, b->links[slot], hash);
}
