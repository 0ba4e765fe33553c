/* index: against a plain list, with hashes that collide on purpose. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/index.h"
#include "proto/base/rng.h"

enum { SLOTS = 200, HASHES = 23 };

static void test_against_a_list(void **state)
{
    struct index ix;
    void *memory = calloc(1, index_size(SLOTS));
    uint32_t hash_of[SLOTS];
    bool there[SLOTS] = {false};
    struct fly_rng rng;

    (void)state;
    assert_non_null(memory);
    index_init(&ix, memory, SLOTS);
    fly_rng_seed(&rng, 11);
    for (int step = 0; step < 200000; step++) {
        uint32_t slot = (uint32_t)fly_rng_below(&rng, SLOTS);
        if (there[slot]) {
            index_drop(&ix, hash_of[slot], slot);
        } else {
            /* runs that wrap around the end of the table are among these */
            hash_of[slot] = UINT32_MAX - (uint32_t)fly_rng_below(&rng, HASHES);
            index_add(&ix, hash_of[slot], slot);
        }
        there[slot] = !there[slot];
        uint32_t wanted = UINT32_MAX - (uint32_t)fly_rng_below(&rng, HASHES);
        unsigned expected = 0;
        for (uint32_t i = 0; i < SLOTS; i++) {
            expected += there[i] && hash_of[i] == wanted;
        }
        struct index_cursor at = index_search(&ix, wanted);
        unsigned found = 0;
        for (uint32_t i = index_next(&ix, &at); i != UINT32_MAX; i = index_next(&ix, &at)) {
            assert_true(there[i]);
            assert_int_equal(hash_of[i], wanted);
            found++;
        }
        assert_int_equal(found, expected);
    }
    free(memory);
}

static bool finds(const struct index *ix, uint32_t hash, uint32_t slot)
{
    struct index_cursor at = index_search(ix, hash);
    uint32_t found = index_next(ix, &at);

    while (found != slot && found != UINT32_MAX) {
        found = index_next(ix, &at);
    }
    return found == slot;
}

static void test_growth_keeps_all_items(void **state)
{
    enum { ITEMS = 70, ROUNDS = 5000 };
    uint32_t hash_of[ITEMS];
    struct index ix;
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 12);
    for (int round = 0; round < ROUNDS; round++) {
        void *memory = calloc(1, index_size(SLOTS));
        const uint32_t set_bits = (uint32_t)fly_rng_next(&rng) & (uint32_t)fly_rng_next(&rng);
        assert_non_null(memory);
        index_init(&ix, memory, SLOTS);
        for (uint32_t slot = 0; slot < ITEMS; slot++) {
            hash_of[slot] = (uint32_t)fly_rng_next(&rng) | set_bits;
            index_add(&ix, hash_of[slot], slot);
        }
        for (uint32_t slot = 0; slot < ITEMS; slot++) {
            assert_true(finds(&ix, hash_of[slot], slot));
        }
        free(memory);
    }
}

static void test_few_items_touch_one_page(void **state)
{
    enum { ITEMS = 20, MANY_SLOTS = 65536, PAGE_PLACES = 512 };
    struct index_place *places = calloc(1, index_size(MANY_SLOTS));
    struct index ix;
    struct fly_rng rng;

    (void)state;
    assert_non_null(places);
    fly_rng_seed(&rng, 13);
    index_init(&ix, places, MANY_SLOTS);
    for (uint32_t slot = 0; slot < MANY_SLOTS; slot++) {
        const uint32_t hash = (uint32_t)fly_rng_next(&rng);
        index_add(&ix, hash, slot);
        if (slot >= ITEMS) {
            index_drop(&ix, hash, slot);
        }
    }
    index_add(&ix, UINT32_MAX, ITEMS);
    for (size_t i = PAGE_PLACES; i < index_size(MANY_SLOTS) / sizeof *places; i++) {
        assert_int_equal(places[i].slot, 0);
    }
    free(places);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_against_a_list),
                                       cmocka_unit_test(test_growth_keeps_all_items),
                                       cmocka_unit_test(test_few_items_touch_one_page)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
