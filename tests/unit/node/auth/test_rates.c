/* rates: each has so many a second, and what one takes costs the others nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/auth/core/rates.h"

static int take(struct rates *rates, uint64_t who, int tries, int64_t now_ms)
{
    int taken = 0;

    for (int i = 0; i < tries; i++) {
        taken += rates_take(rates, who, 10, 20, now_ms) ? 1 : 0;
    }
    return taken;
}

static void test_rates(void **state)
{
    struct rates *rates = calloc(1, sizeof *rates);

    (void)state;
    assert_non_null(rates);
    assert_int_equal(take(rates, 1, 50, 1000), 20);
    assert_int_equal(take(rates, 2, 50, 1000), 20);
    assert_int_equal(take(rates, 1, 50, 1500), 5);
    assert_int_equal(take(rates, 1, 50, 1400), 0); /* a clock that went back */
    assert_int_equal(take(rates, 1, 50, 2400), 10);
    assert_int_equal(take(rates, 1, 50, 1000000), 20);
    /* over a long time it is the rate, whatever the pattern */
    int taken = 0;
    for (int64_t ms = 2000000; ms < 2060000; ms += 7) {
        taken += take(rates, 3, 1 + (int)(ms % 3), ms);
    }
    assert_in_range(taken, 600, 620);
    free(rates);
}

/* More people than places: none is refused for others, at worst he begins anew. */
static void test_crowd(void **state)
{
    struct rates *rates = calloc(1, sizeof *rates);

    (void)state;
    assert_non_null(rates);
    for (uint64_t who = 1; who <= 10 * RATES_SETS * RATES_WAYS; who++) {
        assert_int_equal(take(rates, who, 1, 1000), 1);
    }
    free(rates);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_rates), cmocka_unit_test(test_crowd)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
