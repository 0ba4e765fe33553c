#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/rng.h"
#include "proto/base/timeline.h"

#define MINUTE INT64_C(60000)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define YEAR (365 * DAY)
#define TODAY INT64_C(1800000000000)

struct host {
    struct timeline t;
    struct timeline_reading now;
};

static void run_for(struct host *h, int64_t ms)
{
    h->now.boot_ms += ms;
    h->now.wall_ms += ms;
    (void)timeline_advance(&h->t, h->now);
}

static void jump(struct host *h, int64_t ms)
{
    h->now.wall_ms += ms;
    (void)timeline_advance(&h->t, h->now);
}

static void start(struct host *h, const char *boot_id)
{
    char text[TIMELINE_TEXT_SIZE];

    (void)timeline_encode(&h->t, text);
    assert_true(timeline_decode(text, &h->t));
    timeline_start(&h->t, boot_id, h->now);
}

static void reboot(struct host *h, int64_t step_ms)
{
    h->now = (struct timeline_reading){.boot_ms = 5000, .wall_ms = h->now.wall_ms + step_ms};
    start(h, strcmp(h->t.boot_id, "a") == 0 ? "b" : "a");
}

static struct host new_host(void)
{
    struct host h = {.now.wall_ms = TODAY};

    reboot(&h, 0);
    return h;
}

/* Its clock shows TODAY. */
static struct host settled_host(void)
{
    struct host h = {.now.wall_ms = TODAY - DAY};

    reboot(&h, 0);
    run_for(&h, DAY);
    assert_true(timeline_is_settled(&h.t));
    return h;
}

static void measured_time_and_short_downtime_count(void **state)
{
    struct host h = new_host();

    (void)state;
    run_for(&h, HOUR);
    reboot(&h, DAY);
    assert_int_equal(timeline_age_ms(&h.t, TODAY), DAY + HOUR);
    assert_false(timeline_is_settled(&h.t));
    h.now.boot_ms += 9 * DAY; /* only the process was down */
    h.now.wall_ms += 9 * DAY;
    start(&h, "b");
    assert_int_equal(timeline_age_ms(&h.t, TODAY), 10 * DAY + HOUR);
    assert_int_equal(timeline_passed_ms(&h.t), h.now.wall_ms);
}

static void skipped_time_counts_after_a_day_of_uptime(void **state)
{
    (void)state;
    for (int by_reboot = 0; by_reboot <= 1; by_reboot++) {
        struct host h = settled_host();
        (by_reboot ? reboot : jump)(&h, 10 * DAY);
        const int64_t later_ms = h.now.wall_ms;
        run_for(&h, DAY - MINUTE);
        reboot(&h, HOUR); /* downtime does not settle a clock */
        assert_int_equal(timeline_age_ms(&h.t, TODAY), DAY - MINUTE + HOUR);
        assert_int_equal(timeline_passed_ms(&h.t), TODAY + DAY - MINUTE + HOUR);
        assert_int_equal(timeline_error_ms(&h.t), 10 * DAY);
        run_for(&h, MINUTE);
        assert_int_equal(timeline_age_ms(&h.t, TODAY), 11 * DAY + HOUR);
        assert_int_equal(timeline_age_ms(&h.t, later_ms), DAY + HOUR);
        assert_int_equal(timeline_passed_ms(&h.t), h.now.wall_ms);
    }
}

static void small_jumps_do_not_add_up(void **state)
{
    struct host h = settled_host();

    (void)state;
    for (int i = 0; i < 3 * TIMELINE_ERAS_MAX; i++) {
        jump(&h, 20 * HOUR);
    }
    assert_int_equal(timeline_age_ms(&h.t, TODAY), 0);
    assert_int_equal(timeline_passed_ms(&h.t), TODAY);
}

static void a_corrected_error_changes_no_age(void **state)
{
    static const int64_t errors[] = {2 * YEAR, 200 * YEAR, 8 * DAY, -8 * DAY, 100000 - TODAY};

    (void)state;
    for (size_t i = 0; i < 2 * (sizeof errors / sizeof errors[0]); i++) {
        struct host h = i % 2 == 0 ? settled_host() : new_host();
        jump(&h, errors[i / 2]);
        const int64_t wrong_ms = h.now.wall_ms;
        run_for(&h, HOUR);
        assert_int_equal(timeline_age_ms(&h.t, TODAY), HOUR);
        assert_true(timeline_passed_ms(&h.t) <= TODAY + HOUR);
        jump(&h, -errors[i / 2]);
        assert_int_equal(timeline_error_ms(&h.t), 0);
        run_for(&h, 2 * DAY);
        assert_true(timeline_is_settled(&h.t));
        assert_int_equal(timeline_age_ms(&h.t, TODAY), 2 * DAY + HOUR);
        assert_int_equal(timeline_age_ms(&h.t, wrong_ms), 2 * DAY + HOUR);
    }
}

static void a_downtime_after_a_correction_counts_too(void **state)
{
    struct host h = settled_host();

    (void)state;
    jump(&h, YEAR);
    run_for(&h, HOUR);
    jump(&h, -YEAR);
    run_for(&h, HOUR);
    const int64_t corrected_ms = h.now.wall_ms;
    reboot(&h, 10 * DAY);
    run_for(&h, DAY);
    assert_int_equal(timeline_age_ms(&h.t, corrected_ms), 11 * DAY);
}

static void a_power_cut_in_1970_makes_no_stamp_old(void **state)
{
    struct host h = settled_host();

    (void)state;
    reboot(&h, -TODAY);
    const int64_t unsaved_ms = h.now.wall_ms + 30 * MINUTE;
    reboot(&h, TODAY + HOUR);
    run_for(&h, 2 * DAY);
    assert_int_equal(timeline_age_ms(&h.t, unsaved_ms), 2 * DAY - 30 * MINUTE);
}

static void the_year_1970_never_settles(void **state)
{
    struct host h = {.now.wall_ms = 100000};

    (void)state;
    reboot(&h, 0);
    run_for(&h, 3 * DAY);
    assert_false(timeline_is_settled(&h.t));
    jump(&h, TODAY);
    run_for(&h, DAY);
    assert_int_equal(timeline_age_ms(&h.t, 100000), 4 * DAY);
}

static void a_settled_error_ends_with_its_correction(void **state)
{
    struct host h = settled_host();

    (void)state;
    jump(&h, YEAR);
    run_for(&h, DAY);
    jump(&h, -YEAR);
    assert_int_equal(timeline_passed_ms(&h.t), TODAY + DAY);
    assert_int_equal(timeline_age_ms(&h.t, TODAY + DAY - HOUR), HOUR); /* of another host */
}

static void a_first_start_trusts_only_a_short_past(void **state)
{
    struct host h = new_host();

    (void)state;
    run_for(&h, HOUR);
    assert_int_equal(timeline_age_ms(&h.t, TODAY - HOUR), 2 * HOUR);
    assert_int_equal(timeline_age_ms(&h.t, TODAY - YEAR), HOUR);
    assert_int_equal(timeline_age_ms(&h.t, TODAY + YEAR), 0);
    assert_int_equal(timeline_passed_ms(&h.t), 0);
    run_for(&h, DAY);
    assert_int_equal(timeline_age_ms(&h.t, TODAY - YEAR), YEAR + DAY + HOUR);
}

static void a_first_start_doubts_the_date_of_an_old_cluster(void **state)
{
    struct host h = new_host();

    (void)state;
    assert_false(timeline_is_in_doubt(&h.t, TODAY - HOUR));
    assert_true(timeline_is_in_doubt(&h.t, TODAY - 2 * DAY));
    assert_true(timeline_is_in_doubt(&h.t, TODAY + YEAR));
    run_for(&h, DAY);
    assert_false(timeline_is_in_doubt(&h.t, TODAY - 2 * DAY));
    assert_false(timeline_is_in_doubt(&h.t, TODAY + YEAR));
    jump(&h, HOUR);
    assert_true(timeline_is_in_doubt(&h.t, TODAY));
}

static void each_jump_has_its_kind_for_a_day(void **state)
{
    struct host h = new_host();

    (void)state;
    assert_int_equal(timeline_last_jump(&h.t), TIMELINE_JUMP_NONE);
    jump(&h, YEAR);
    assert_int_equal(timeline_last_jump(&h.t), TIMELINE_JUMP_UNCONFIRMED);
    jump(&h, -YEAR);
    assert_int_equal(timeline_last_jump(&h.t), TIMELINE_JUMP_CORRECTION);
    reboot(&h, 2 * DAY);
    assert_int_equal(timeline_last_jump(&h.t), TIMELINE_JUMP_DOWNTIME);
    run_for(&h, DAY);
    assert_int_equal(timeline_last_jump(&h.t), TIMELINE_JUMP_NONE);
}

static void only_a_time_that_never_held_is_refuted(void **state)
{
    struct host h = settled_host();

    (void)state;
    jump(&h, YEAR);
    jump(&h, -YEAR);
    assert_false(timeline_is_refuted(&h.t, TODAY + YEAR));
    run_for(&h, DAY);
    assert_true(timeline_is_refuted(&h.t, TODAY + YEAR));
    assert_false(timeline_is_refuted(&h.t, TODAY + 2 * YEAR));
    jump(&h, -YEAR);
    run_for(&h, DAY);
    assert_false(timeline_is_refuted(&h.t, TODAY));
}

static void only_a_time_over_a_day_ahead_is_discarded(void **state)
{
    (void)state;
    assert_false(timeline_is_ahead(TODAY + DAY, TODAY));
    assert_true(timeline_is_ahead(TODAY + DAY + 1, TODAY));
    assert_true(timeline_is_ahead(INT64_MAX, INT64_MIN));
}

static void the_decoder_reads_every_timeline_and_no_fragment(void **state)
{
    struct host h = new_host();
    char text[TIMELINE_TEXT_SIZE];
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int i = 0; i < 200; i++) {
        h.now.wall_ms = (int64_t)fly_rng_next(&rng);
        h.now.boot_ms = (int64_t)(fly_rng_next(&rng) >> 1);
        start(&h, "a");
    }
    for (size_t size = timeline_encode(&h.t, text); size > 0; size--) {
        text[size - 1] = '\0';
        assert_false(timeline_decode(text, &h.t));
        assert_int_equal(h.t.count, 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(measured_time_and_short_downtime_count),
        cmocka_unit_test(skipped_time_counts_after_a_day_of_uptime),
        cmocka_unit_test(small_jumps_do_not_add_up),
        cmocka_unit_test(a_corrected_error_changes_no_age),
        cmocka_unit_test(a_downtime_after_a_correction_counts_too),
        cmocka_unit_test(a_power_cut_in_1970_makes_no_stamp_old),
        cmocka_unit_test(the_year_1970_never_settles),
        cmocka_unit_test(a_settled_error_ends_with_its_correction),
        cmocka_unit_test(a_first_start_trusts_only_a_short_past),
        cmocka_unit_test(a_first_start_doubts_the_date_of_an_old_cluster),
        cmocka_unit_test(each_jump_has_its_kind_for_a_day),
        cmocka_unit_test(only_a_time_that_never_held_is_refuted),
        cmocka_unit_test(only_a_time_over_a_day_ahead_is_discarded),
        cmocka_unit_test(the_decoder_reads_every_timeline_and_no_fragment),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
