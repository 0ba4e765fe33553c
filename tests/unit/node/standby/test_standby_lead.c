/* lead: how far an old copy may be ahead, and which old copies expire. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/standby/core/lead.h"

enum { FORMER = 1, COPY_TIME_MS = 1000000, BOUND_MS = 30000 };

static char *names[] = {(char[]){"a"}, (char[]){"b"}};
static Fly__V1__AppStandby entry;
static Fly__V1__StandbyPromotion promotion;
static Fly__V1__StandbyPromotion *promotions[] = {&promotion};
static Fly__V1__StandbyCopy old;
static Fly__V1__StandbyCopy later;
static Fly__V1__StandbyCopy *all[] = {&old, &later};

/* A failover that lost at most 12 s has ended the epoch of `old`. */
static int begin(void **state)
{
    (void)state;
    fly__v1__app_standby__init(&entry);
    fly__v1__standby_promotion__init(&promotion);
    fly__v1__standby_copy__init(&old);
    entry.volumes = old.volumes = names;
    entry.n_volumes = old.n_volumes = 2;
    entry.failover_s = 15;
    entry.promotions = promotions;
    entry.n_promotions = 1;
    promotion.ended_epoch = old.epoch = 3;
    promotion.former_primary = FORMER;
    promotion.copy_time_ms = COPY_TIME_MS;
    promotion.loss_ms = 12000;
    promotion.max_loss_ms = BOUND_MS;
    old.role = ROLE_OLD;
    old.size_bytes = 1;
    old.retired_ms = 1;
    later = old;
    later.retired_ms = 5;
    return 0;
}

static int64_t expiry_ms(size_t copies)
{
    return lead_expiry_ms(&old, FORMER, &entry, all, copies);
}

static void expect_lead(enum lead_verdict verdict, int64_t span_ms)
{
    const struct lead lead = lead_of(&old, FORMER, &entry);

    assert_string_equal(lead_name(lead.verdict), lead_name(verdict));
    assert_int_equal(lead.span_ms, span_ms);
}

/* Neither after a week, nor after a later failover. */
static void expect_kept(void)
{
    assert_int_equal(expiry_ms(1), 0);
    assert_int_equal(expiry_ms(2), 0);
}

static void test_a_copy_within_the_bound_expires(void **state)
{
    (void)state;
    promotion.lag_ms = BOUND_MS;
    promotion.loss_ms = BOUND_MS + 11250; /* the last lease is not part of the bound */
    expect_lead(LEAD_WITHIN, BOUND_MS + 11250);
    expect_kept();
    promotion.by = "ada";
    expect_lead(LEAD_AHEAD, BOUND_MS + 11250);
    promotion.by = "";
    promotion.loss_ms = BOUND_MS;
    expect_lead(LEAD_WITHIN, BOUND_MS);
    assert_int_equal(expiry_ms(2), later.retired_ms);
    assert_int_equal(lead_expiry_ms(&later, FORMER, &entry, all, 2), 5 + COPY_OLD_MS);
    later.size_bytes = 0; /* a copy with only snapshots supersedes none */
    assert_int_equal(lead_of(&later, FORMER, &entry).verdict, LEAD_NONE);
    assert_int_equal(expiry_ms(2), 1 + COPY_OLD_MS);
    entry.n_volumes = 1; /* only the old copy has "b" */
    expect_kept();
    entry.n_volumes = 2;
    entry.failover_s = 0;
    expect_kept();
}

static void test_a_copy_that_is_ahead_stays(void **state)
{
    (void)state;
    promotion.lag_ms = promotion.loss_ms = BOUND_MS + 1;
    entry.max_loss_ms = 10 * BOUND_MS; /* a later setting changes nothing */
    expect_lead(LEAD_AHEAD, BOUND_MS + 1);
    expect_kept();
    promotion.lag_ms = promotion.loss_ms = 2000;
    promotion.shutting_down = true;
    expect_lead(LEAD_AHEAD, 2000);
    expect_kept();
}

static void test_a_copy_without_its_promotion_stays(void **state)
{
    (void)state;
    assert_int_equal(lead_of(&old, FORMER + 1, &entry).verdict, LEAD_UNKNOWN);
    assert_int_equal(lead_of(&old, FORMER, NULL).verdict, LEAD_UNKNOWN);
    old.handed_over = true;
    assert_int_equal(lead_of(&old, FORMER, NULL).verdict, LEAD_WITHIN);
    assert_int_equal(lead_expiry_ms(&old, FORMER, NULL, NULL, 0), 0);
    old.handed_over = false;
    old.epoch--;
    expect_lead(LEAD_UNKNOWN, 0);
    expect_kept();
}

static void test_a_primary_without_a_lease_may_have_written_on(void **state)
{
    (void)state;
    promotion.unleased = true;
    expect_lead(LEAD_UNKNOWN, 0);
    old.written_ms = COPY_TIME_MS + 1;
    expect_lead(LEAD_WITHIN, 12000);
    expect_kept();
    old.written_ms = COPY_TIME_MS + 600000;
    expect_lead(LEAD_AHEAD, 600000);
}

static void test_an_estimated_loss_lets_no_copy_expire(void **state)
{
    (void)state;
    promotion.loss_estimated = true;
    old.written_ms = COPY_TIME_MS + 1;
    expect_kept();
    old.written_ms = COPY_TIME_MS + 600000;
    expect_lead(LEAD_AHEAD, 600000);
}

static void test_a_former_standby(void **state)
{
    Fly__V1__StandbyRound round = FLY__V1__STANDBY_ROUND__INIT;

    (void)state;
    old.round = &round;
    round.time_ms = COPY_TIME_MS - 1;
    expect_lead(LEAD_WITHIN, 0);
    round.time_ms = COPY_TIME_MS + 60000; /* an older copy was promoted in its place */
    expect_lead(LEAD_AHEAD, 60000);
    old.epoch++;
    expect_lead(LEAD_WITHIN, 0);
    old.handed_over = true;
    expect_lead(LEAD_AHEAD, 60000);
    expect_kept();
}

static void test_a_former_standby_whose_clock_was_behind_stays(void **state)
{
    Fly__V1__StandbyRound round = FLY__V1__STANDBY_ROUND__INIT;

    (void)state;
    old.round = &round;
    round.time_ms = 1;
    assert_int_equal(expiry_ms(1), 1 + COPY_OLD_MS);
    promotion.lag_ms = promotion.loss_ms = BOUND_MS + 1;
    expect_kept();
}

static void test_an_earlier_copy_with_a_later_date_supersedes_none(void **state)
{
    (void)state;
    later.epoch = old.epoch - 1;
    assert_int_equal(expiry_ms(2), 1 + COPY_OLD_MS);
}

static int64_t left_ms(const struct timeline *timeline)
{
    return lead_certain_expiry_ms(&old, expiry_ms(1), timeline) - timeline_wall_ms(timeline);
}

static void test_only_certain_time_expires_a_copy(void **state)
{
    const int64_t today_ms = INT64_C(1800000000000);
    const int64_t week_ms = COPY_OLD_MS;
    struct timeline timeline = {.count = 0};

    (void)state;
    timeline_start(&timeline, "boot", (struct timeline_reading){0, today_ms});
    assert_int_equal(lead_certain_expiry_ms(&old, expiry_ms(1), &timeline), 0); /* dated 1970 */
    old.retired_ms = today_ms;
    assert_int_equal(lead_certain_expiry_ms(&old, 0, &timeline), 0);
    (void)timeline_advance(&timeline, (struct timeline_reading){1000, today_ms + 50 * week_ms});
    assert_int_equal(left_ms(&timeline), week_ms - 1000);
    (void)timeline_advance(&timeline, (struct timeline_reading){2000, today_ms + 2000});
    (void)timeline_advance(&timeline, (struct timeline_reading){week_ms, today_ms + week_ms});
    assert_int_equal(left_ms(&timeline), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_a_copy_within_the_bound_expires, begin),
        cmocka_unit_test_setup(test_a_copy_that_is_ahead_stays, begin),
        cmocka_unit_test_setup(test_a_copy_without_its_promotion_stays, begin),
        cmocka_unit_test_setup(test_a_primary_without_a_lease_may_have_written_on, begin),
        cmocka_unit_test_setup(test_an_estimated_loss_lets_no_copy_expire, begin),
        cmocka_unit_test_setup(test_a_former_standby, begin),
        cmocka_unit_test_setup(test_a_former_standby_whose_clock_was_behind_stays, begin),
        cmocka_unit_test_setup(test_an_earlier_copy_with_a_later_date_supersedes_none, begin),
        cmocka_unit_test_setup(test_only_certain_time_expires_a_copy, begin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
