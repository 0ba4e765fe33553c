/* buckets: against a plain list, growing and shrinking, with hashes that collide on purpose. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/slice/core/base/buckets.h"
#include "proto/base/rng.h"

enum { SLOTS = 3000, HASHES = 1200 };

static uint32_t hashes[SLOTS];

static uint32_t hash_of(const void *user, uint32_t slot)
{
    (void)user;
    return hashes[slot];
}

static void check_hash(const struct buckets *b, const bool *there, uint32_t wanted)
{
    unsigned expected = 0;
    unsigned found = 0;

    for (uint32_t i = 0; i < SLOTS; i++) {
        expected += there[i] && hashes[i] == wanted;
    }
    for (uint32_t i = buckets_first(b, wanted); i != UINT32_MAX; i = buckets_next(b, wanted, i)) {
        assert_true(there[i]);
        found += hashes[i] == wanted;
    }
    assert_int_equal(found, expected);
}

static void test_against_a_list(void **state)
{
    static bool there[SLOTS];
    struct buckets b;
    void *memory = calloc(1, buckets_size(SLOTS, 2));
    struct fly_rng rng;

    (void)state;
    assert_non_null(memory);
    buckets_init(&b, memory, SLOTS, 2, hash_of, NULL);
    fly_rng_seed(&rng, 7);
    for (int step = 0; step < 60000; step++) {
        uint32_t slot = (uint32_t)fly_rng_below(&rng, SLOTS);
        if (there[slot]) {
            buckets_drop(&b, slot);
        } else {
            hashes[slot] = (uint32_t)fly_rng_below(&rng, HASHES) * UINT32_C(2654435761);
            buckets_add(&b, slot);
        }
        there[slot] = !there[slot];
        if (step % 16 == 0) {
            check_hash(&b, there, (uint32_t)fly_rng_below(&rng, HASHES) * UINT32_C(2654435761));
        }
    }
    assert_true(b.used > SLOTS / 8); /* it grew with its items */
    free(memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_against_a_list)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
