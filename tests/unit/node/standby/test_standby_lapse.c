/* What follows when a primary keeps losing its lease. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "node/platform/standby/core/lapse.h"

enum { LEASE_MS = 10000, LONG_MS = 10 * LAPSE_MEMORY_MS };

static enum lapse_verdict judge(struct lapses *lapses, int64_t now_ms, int64_t quorum_ms,
                                uint32_t excess_lag_ms)
{
    Fly__V1__StandbyReport primary = FLY__V1__STANDBY_REPORT__INIT;
    Fly__V1__StandbyReport standby = FLY__V1__STANDBY_REPORT__INIT;

    lapses_observe(lapses, false, LEASE_MS, now_ms);
    primary.lapse_ages_ms = lapses->ages_ms;
    primary.n_lapse_ages_ms = lapses->count;
    primary.lapsed = lapses->lapsed;
    primary.excess_lag_ms = excess_lag_ms;
    standby.quorum_ms = quorum_ms;
    return lapse_judge(&primary, &standby);
}

static void test_repeated_losses(void **state)
{
    struct lapses lapses = {0};

    (void)state;
    lapses_grant(&lapses, 10000, 0);
    assert_int_equal(judge(&lapses, 11000, LONG_MS, 1), LAPSE_STAYS);
    lapses_grant(&lapses, 22000, 12000);
    assert_int_equal(judge(&lapses, 13000, LONG_MS, 0), LAPSE_STAYS);
    assert_int_equal(judge(&lapses, 23000, LONG_MS, 0), LAPSE_STAYS);
    assert_int_equal(judge(&lapses, 23000, LONG_MS, 1), LAPSE_FORFEITS);
    lapses_grant(&lapses, 34000, 24000);
    assert_int_equal(judge(&lapses, 25000, LONG_MS, 0), LAPSE_MOVES);
    assert_int_equal(judge(&lapses, 25000, 15000, 0), LAPSE_STAYS); /* one was without a quorum */
    assert_int_equal(judge(&lapses, 35000, LONG_MS, 0), LAPSE_FORFEITS);
    lapses_grant(&lapses, LONG_MS, 36000);
    assert_int_equal(judge(&lapses, 22000 + LAPSE_MEMORY_MS, LONG_MS, 0), LAPSE_STAYS);
}

static void test_one_long_loss(void **state)
{
    struct lapses lapses = {0};

    (void)state;
    assert_int_equal(judge(&lapses, 60000, LONG_MS, 0), LAPSE_STAYS); /* it never had a lease */
    lapses_grant(&lapses, 70000, 60000);
    assert_int_equal(judge(&lapses, 89999, LONG_MS, 0), LAPSE_STAYS);
    assert_int_equal(judge(&lapses, 90000, LONG_MS, 0), LAPSE_FORFEITS);
    assert_int_equal(judge(&lapses, 200000, 120000, 1), LAPSE_STAYS);
    lapses_grant(&lapses, 210000, 200000);
    assert_int_equal(judge(&lapses, 201000, LONG_MS, 0), LAPSE_STAYS);
}

static void test_a_slow_sync_is_no_further_loss(void **state)
{
    struct lapses lapses = {0};

    (void)state;
    lapses_grant(&lapses, 10000, 0);
    lapses_observe(&lapses, false, LEASE_MS, 12000);
    lapses_observe(&lapses, true, LEASE_MS, 45000);
    assert_int_equal(lapses.count, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_repeated_losses),
        cmocka_unit_test(test_one_long_loss),
        cmocka_unit_test(test_a_slow_sync_is_no_further_loss),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
