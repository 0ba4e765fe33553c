/* When a confirmation may take the place of a round. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/standby/core/idle.h"

enum difference { NONE, EPOCH, PRIMARY, ORIGIN, PAIRING, ROSTER, LAST, INCOMPLETE, DIFFERENCES };

static Fly__V1__StandbyRound round_with(enum difference difference, Fly__V1__StandbyCursor *cursor)
{
    Fly__V1__StandbyRound round = FLY__V1__STANDBY_ROUND__INIT;

    fly__v1__standby_cursor__init(cursor);
    cursor->volume = difference == INCOMPLETE ? 1 : 2;
    round.cursor = cursor;
    round.n_sizes = 2;
    round.id = 7;
    round.epoch = difference == EPOCH ? 2 : 1;
    round.primary = difference == PRIMARY ? 2 : 1;
    round.origin = difference == ORIGIN ? 2 : 1;
    round.pairing = difference == PAIRING ? 2 : 1;
    round.roster = difference == ROSTER ? 2 : 1;
    round.last = difference == LAST;
    return round;
}

static Fly__V1__StandbyCopy standby_with(Fly__V1__StandbyRound *round)
{
    Fly__V1__StandbyCopy copy = FLY__V1__STANDBY_COPY__INIT;

    copy.role = ROLE_STANDBY;
    copy.n_volumes = 2;
    copy.round = round;
    return copy;
}

static void test_any_difference_needs_a_round(void **state)
{
    Fly__V1__StandbyCursor cursors[2];
    const Fly__V1__StandbyRound next = round_with(NONE, &cursors[0]);

    (void)state;
    for (enum difference d = NONE; d < DIFFERENCES; d++) {
        Fly__V1__StandbyRound previous = round_with(d, &cursors[1]);
        const Fly__V1__StandbyCopy copy = standby_with(&previous);
        assert_int_equal(idle_may_confirm(&previous, &next), d == NONE);
        assert_int_equal(idle_accepts(&copy, &next), d == NONE);
    }
    assert_false(idle_may_confirm(NULL, &next));
}

static void test_the_images_must_have_that_round(void **state)
{
    Fly__V1__StandbyCursor cursor;
    Fly__V1__StandbyRound stored = round_with(NONE, &cursor);
    Fly__V1__StandbyRound confirmed = stored;
    Fly__V1__StandbyCopy copy = standby_with(&stored);

    (void)state;
    assert_false(idle_accepts(NULL, &confirmed));
    copy.applying = true;
    assert_false(idle_accepts(&copy, &confirmed));
    copy.applying = false;
    copy.role = ROLE_OLD;
    assert_false(idle_accepts(&copy, &confirmed));
    copy.role = ROLE_STANDBY;
    confirmed.id++;
    assert_false(idle_accepts(&copy, &confirmed));
}

static void test_an_idle_hour_stores_few_times(void **state)
{
    int64_t stored_ms = 0;
    int stores = 0;

    (void)state;
    for (int64_t now_ms = 1000; now_ms <= 3600000; now_ms += 1000) {
        if (idle_should_store(stored_ms, now_ms)) {
            stored_ms = now_ms;
            stores++;
        }
        assert_in_range(now_ms - stored_ms, 0, IDLE_STORE_MS);
    }
    assert_int_equal(stores, 3600000 / IDLE_STORE_MS);
    assert_true(idle_should_store(stored_ms, 0)); /* the clock was set back */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_difference_needs_a_round),
        cmocka_unit_test(test_the_images_must_have_that_round),
        cmocka_unit_test(test_an_idle_hour_stores_few_times),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
