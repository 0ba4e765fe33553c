/* The rule that judges a request against a machine: its reasons, and the times that it advises. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/placing.h"

#define GB UINT64_C(1000000000)
/* Seconds and milliseconds of a time of one day. */
#define S(hour, minute) (UINT32_C(1800057600) + (hour)*3600 + (minute)*60)
#define T(hour, minute) (S(hour, minute) * INT64_C(1000))
#define NOW T(9, 0)
#define LACKS(name) PLACING_BIT(PLACING_##name)

static struct placing_machine board(const struct placing_schedule *schedule)
{
    const bool in_use = schedule != NULL && schedule->holder_count > 0;

    return (struct placing_machine){.name = "pi-01",
                                    .labels = "board=rpi4",
                                    .cores = 4,
                                    .memory_bytes = 8 * GB,
                                    .millicores_free = in_use ? 0 : 4000,
                                    .memory_free_bytes = in_use ? 0 : 8 * GB,
                                    .in_use = in_use,
                                    .clean_s = 600,
                                    .booked_s = schedule != NULL && schedule->booking_count > 0
                                                    ? schedule->bookings[0].starts_s
                                                    : 0,
                                    .schedule = schedule};
}

static void test_times(void **state)
{
    static const struct placing_booking bookings[] = {{S(14, 0), S(18, 0), false},
                                                      {S(20, 10), S(22, 0), false}};
    static const struct {
        const char *what;
        int64_t holder_end_ms;
        int64_t starts_ms;
        int64_t until_ms;
        bool keeps_end;
        struct placing_verdict is;
    } rows[] = {
        {"ends at the boundary", 0, 0, T(13, 50),
         .is = {0, 1, T(13, 50), NOW, T(13, 50), PLACING_HAS_TIME}},
        {"has no end", 0, 0, 0, .is = {LACKS(BOOKED), 0, T(13, 50), T(22, 10), STAY_ENDLESS}},
        {"ends at the start", 0, T(13, 0), T(14, 0),
         .is = {LACKS(BOOKED), 0, T(13, 50), T(18, 10), T(20, 0)}},
        {"starts at the end, for two hours", 0, T(18, 0), T(20, 0),
         .is = {LACKS(BOOKED), 0, 0, T(22, 10), STAY_ENDLESS}},
        {"starts at the end, until eight", 0, T(18, 0), T(20, 0), true,
         .is = {LACKS(BOOKED), 0, 0, T(18, 10), T(20, 0)}},
        {"fills a gap", 0, T(18, 10), T(20, 0), .is = {0, 1, T(20, 0), T(18, 10), T(20, 0)}},
        {"is held now", T(11, 0), 0, T(10, 0), .is = {LACKS(IN_USE), 0, 0, T(11, 10), T(13, 50)}},
        {"is held at the boundary", T(11, 0), T(11, 5), T(12, 0),
         .is = {LACKS(IN_USE), 0, 0, T(11, 10), T(13, 50)}},
        {"follows a holder", T(11, 0) + 900, T(11, 10), T(12, 0),
         .is = {0, 1, T(13, 50), T(11, 10), T(13, 50)}},
        {"is held for ever", STAY_ENDLESS, T(23, 0), T(24, 0),
         .is = {LACKS(IN_USE), .no_time = PLACING_TIME_ENDLESS_HOLDER}},
        {"is too long for any gap", 0, T(10, 0), T(30 * 24, 0),
         .is = {LACKS(BOOKED), 0, T(13, 50), .no_time = PLACING_TIME_TOO_FAR}},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct placing_holder holder = {.end_ms = rows[i].holder_end_ms, .whole = true};
        const struct placing_schedule schedule = {&holder, holder.end_ms != 0, bookings, 2};
        const struct placing_machine m = board(&schedule);
        const struct placing_spec spec = {.whole = true,
                                          .now_ms = NOW,
                                          .starts_ms = rows[i].starts_ms,
                                          .until_ms = rows[i].until_ms,
                                          .keeps_end = rows[i].keeps_end};
        const struct placing_verdict v = placing_judge(&m, &spec);
        const struct placing_verdict *is = &rows[i].is;
        if (v.lacks != is->lacks || v.fits != is->fits || v.until_ms != is->until_ms ||
            v.from_ms != is->from_ms || v.from_until_ms != is->from_until_ms ||
            v.no_time != is->no_time) {
            fail_msg("%s: lacks %x, until %lld, from %lld until %lld, no time %d", rows[i].what,
                     v.lacks, (long long)v.until_ms, (long long)v.from_ms,
                     (long long)v.from_until_ms, v.no_time);
        }
    }
}

static void test_reasons(void **state)
{
    static const struct placing_schedule empty;
    const struct size_limit two_cores = {.millicores = 2000};
    struct placing_spec spec = {.whole = true, .now_ms = NOW, .where = "board=rpi5"};
    struct placing_machine m = board(&empty);

    (void)state;
    assert_int_equal(placing_judge(&m, &spec).lacks, LACKS(NO_MATCH));
    assert_int_equal(placing_judge(&m, &spec).no_time, PLACING_TIME_UNSUITED);
    spec.where = "name=pi-01";
    spec.largest = &two_cores;
    assert_int_equal(placing_judge(&m, &spec).lacks, LACKS(QUOTA));
    spec.largest = NULL;
    m.in_use = m.cleaning = true;
    assert_int_equal(placing_judge(&m, &spec).lacks, LACKS(CLEANING));
    assert_int_equal(placing_judge(&m, &spec).no_time, PLACING_TIME_UNKNOWN);
    m.cleaned_ms = T(9, 7);
    assert_int_equal(placing_judge(&m, &spec).from_ms, T(9, 7));
    spec.starts_ms = T(12, 0);
    spec.until_ms = T(13, 0);
    assert_int_equal(placing_judge(&m, &spec).lacks, 0);
    m.down = m.cordoned = true;
    assert_int_equal(placing_judge(&m, &spec).lacks, LACKS(DOWN) | LACKS(CORDONED));
    assert_int_equal(placing_judge(&m, &spec).no_time, PLACING_TIME_CLOSED);
}

static void test_a_share_waits_only_for_enough_holders(void **state)
{
    struct placing_spec spec = {.cores = 1, .memory_bytes = GB, .now_ms = NOW};
    struct fly_error error;
    struct devices all;
    struct devices two;

    (void)state;
    assert_int_equal(devices_parse("gpu=6", &all, &error), FLY_OK);
    assert_int_equal(devices_parse("gpu=2", &two, &error), FLY_OK);
    devices_set_free(&all, false);
    const struct placing_holder holders[] = {{STAY_ENDLESS, .size = {1000, GB}, .devices = &two},
                                             {T(15, 0), .size = {1000, GB}, .devices = &two},
                                             {T(12, 0), .size = {1000, GB}, .devices = &two}};
    const struct placing_schedule schedule = {holders, 3, NULL, 0};
    struct placing_machine m = board(&schedule);
    m.devices = &all;
    m.millicores_free = 1000;
    m.memory_free_bytes = 5 * GB;
    spec.devices = two;
    assert_int_equal(placing_judge(&m, &spec).lacks, LACKS(DEVICES_FREE));
    assert_int_equal(placing_judge(&m, &spec).from_ms, T(12, 10));
    spec.devices.kinds[0].count = 3;
    assert_int_equal(placing_judge(&m, &spec).from_ms, T(15, 10));
    spec.devices.kinds[0].count = 5;
    assert_int_equal(placing_judge(&m, &spec).no_time, PLACING_TIME_ENDLESS_HOLDER);
}

static void test_rounding_stays_within_the_gap(void **state)
{
    const struct placing_holder holder = {.end_ms = T(11, 0) + 25300, .whole = true};
    const struct placing_booking booking = {S(12, 20) + 40, S(13, 0), false};
    const struct placing_schedule schedule = {&holder, 1, &booking, 1};
    const struct placing_machine m = board(&schedule);
    struct placing_spec spec = {
        .whole = true, .now_ms = NOW, .starts_ms = T(10, 0), .until_ms = T(10, 30)};
    struct placing_verdict v = placing_judge(&m, &spec);

    (void)state;
    placing_round(&v, &spec);
    assert_int_equal(v.from_ms, T(11, 11));
    assert_int_equal(v.from_until_ms, T(12, 10));
    spec.until_ms = T(11, 0);
    v = placing_judge(&m, &spec);
    placing_round(&v, &spec);
    assert_int_equal(v.from_ms, T(11, 10) + 25000);
    assert_int_equal(v.from_until_ms, T(12, 10) + 40000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times),
        cmocka_unit_test(test_reasons),
        cmocka_unit_test(test_a_share_waits_only_for_enough_holders),
        cmocka_unit_test(test_rounding_stays_within_the_gap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
