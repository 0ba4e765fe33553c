/* ending: each slot is met in the step in which its time is up, against a plain list. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/slice/core/base/ending.h"
#include "proto/base/rng.h"

enum { SLOTS = 400 };

static int64_t ends_ms[SLOTS]; /* 0: not there */

/* Takes out what is over, as an owner does. */
static void take_over(struct ending *e, int64_t now_ms)
{
    do {
        uint32_t next = UINT32_MAX;
        for (uint32_t slot = ending_first(e); slot != UINT32_MAX; slot = next) {
            next = ending_next(e, slot);
            assert_true(ends_ms[slot] != 0);
            if (ends_ms[slot] <= now_ms) {
                ending_drop(e, slot);
                ends_ms[slot] = 0;
            }
        }
    } while (ending_pass(e, now_ms));
}

static void test_against_a_list(void **state)
{
    struct ending e;
    void *memory = calloc(1, ending_size(SLOTS));
    int64_t now_ms = 1000000;
    struct fly_rng rng;

    (void)state;
    assert_non_null(memory);
    ending_init(&e, memory, SLOTS);
    ending_start(&e, now_ms);
    fly_rng_seed(&rng, 3);
    for (int step = 0; step < 100000; step++) {
        uint32_t slot = (uint32_t)fly_rng_below(&rng, SLOTS);
        if (ends_ms[slot] != 0) {
            ending_drop(&e, slot);
            ends_ms[slot] = 0;
        } else { /* some a few rounds away, some over already */
            uint64_t range = fly_rng_chance(&rng, 100) ? 2000000 : 3000;
            ends_ms[slot] = now_ms + (int64_t)fly_rng_below(&rng, range) - 100;
            ending_put(&e, slot, ends_ms[slot]);
        }
        now_ms += (int64_t)fly_rng_below(&rng, fly_rng_chance(&rng, 2) ? 900000 : 20);
        take_over(&e, now_ms);
        int64_t first_ms = INT64_MAX;
        unsigned count = 0;
        for (uint32_t i = 0; i < SLOTS; i++) {
            if (ends_ms[i] != 0) {
                count++;
                first_ms = ends_ms[i] < first_ms ? ends_ms[i] : first_ms;
                assert_true(ends_ms[i] > now_ms - 2 * ENDING_STEP_MS); /* nothing is forgotten */
            }
        }
        assert_int_equal(e.count, count);
        assert_true(ending_due_ms(&e) > now_ms);
        assert_true(count == 0 || ending_due_ms(&e) <= first_ms + 2 * ENDING_STEP_MS);
    }
    free(memory);
}

/* VMs of one launch end in their order, so that their keys make a series. */
static void test_in_the_order_of_putting(void **state)
{
    struct ending e;
    void *memory = calloc(1, ending_size(SLOTS));

    (void)state;
    assert_non_null(memory);
    ending_init(&e, memory, SLOTS);
    ending_start(&e, 1000);
    ending_put(&e, 7, 0);
    ending_put(&e, 3, 0);
    ending_put(&e, 9, 0);
    ending_drop(&e, 9);
    ending_put(&e, 5, 0);
    assert_int_equal(ending_first(&e), 7);
    assert_int_equal(ending_next(&e, 7), 3);
    assert_int_equal(ending_next(&e, 3), 5);
    assert_int_equal(ending_next(&e, 5), UINT32_MAX);
    free(memory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_against_a_list),
                                       cmocka_unit_test(test_in_the_order_of_putting)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
