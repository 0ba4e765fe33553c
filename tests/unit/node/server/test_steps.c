/* steps: the latest calls stay, those of a trace are found in their order, others leave no mark. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/server/steps.h"

static void put(struct steps *s, uint8_t trace, int64_t taken_us)
{
    struct step_taken step = {.method = "m", .taken_us = taken_us};

    memset(&step.trace, trace, sizeof step.trace);
    steps_put(s, &step);
}

static void test_ring(void **state)
{
    struct steps *s = steps_create();
    static struct step_taken found[STEPS_FOUND_MAX];
    uint8_t id[16];

    (void)state;
    memset(id, 7, sizeof id);
    assert_int_equal(steps_find(s, id, found), 0);
    for (int64_t i = 0; i < 3; i++) {
        put(s, 7, i);
        put(s, 8, 100 + i);
        put(s, 0, 200 + i); /* belongs to no trace */
    }
    assert_int_equal(steps_find(s, id, found), 3);
    for (int64_t i = 0; i < 3; i++) {
        assert_int_equal(found[i].taken_us, i);
    }
    /* six are there, of which the last two are left: one of each trace */
    for (int i = 0; i < STEPS_MAX - 2; i++) {
        put(s, 9, i);
    }
    assert_int_equal(steps_find(s, id, found), 1);
    assert_int_equal(found[0].taken_us, 2);
    memset(id, 9, sizeof id);
    assert_int_equal(steps_find(s, id, found), STEPS_FOUND_MAX);
    steps_destroy(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ring)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
