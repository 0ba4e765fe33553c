/* Every time that flyrpc prints can be typed back, and then means the same or lies on the safe
 * side. The times gather around the changes of daylight time. FLY_SEED chooses others. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "client/lib/moment/local_clock.h"
#include "client/lib/moment/moment.h"
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/base/time.h"
#include "proto/model/booking.h"

enum { ROUNDS = 4000, HOUR_S = 3600, YEAR_HOURS = 366 * 24, YEAR_2026_S = 1767225600 };

/* Among them are changes at midnight and by half an hour, and the extreme offsets. */
static const char *const zones[] = {"UTC0",
                                    "CET-1CEST,M3.5.0,M10.5.0/3",
                                    "CST6CDT,M3.2.0,M11.1.0",
                                    "<-04>4<-03>,M9.1.6/24,M4.1.6/24",
                                    "CST5CDT,M3.2.0/0,M11.1.0/1",
                                    "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0",
                                    "<+0545>-5:45",
                                    "<+14>-14",
                                    "<-12>12"};

static struct fly_rng rng;

static int64_t within_ms(int64_t span_s)
{
    return (int64_t)fly_rng_below(&rng, (uint64_t)span_s * 2000) - span_s * 1000;
}

static int64_t typed(const char *text, struct moment_frame frame)
{
    struct fly_error error;
    int64_t ms = 0;

    if (moment_parse(text, frame, &ms, &error) != FLY_OK) {
        fail_msg("TZ=%s at %lld: %s", getenv("TZ"), (long long)frame.now_ms, error.text);
    }
    return ms;
}

static void check_text(int64_t ms, int64_t now_ms, enum moment_rounding rounding)
{
    struct moment_frame frame = {.direction = MOMENT_AHEAD, .now_ms = now_ms};
    char text[MOMENT_TEXT_SIZE];

    const int64_t back_ms = typed(moment_text(ms, now_ms, rounding, text), frame);
    const int64_t loss_ms = rounding == MOMENT_UP ? back_ms - ms : ms - back_ms;
    if (loss_ms < 0 || loss_ms >= (rounding == MOMENT_EXACT ? 1000 : 60000) ||
        (ms >= now_ms + 1000 && back_ms <= now_ms)) {
        fail_msg("TZ=%s at %lld: %lld is '%s', which is %lld", getenv("TZ"), (long long)now_ms,
                 (long long)ms, text, (long long)back_ms);
    }
    if (back_ms <= now_ms) {
        frame.direction = MOMENT_BEHIND;
        assert_int_equal(typed(text, frame), back_ms);
        return;
    }
    /* As --until, after any earlier start. */
    frame.from_ms = now_ms + (int64_t)fly_rng_below(&rng, (uint64_t)(back_ms - now_ms));
    assert_int_equal(typed(text, frame), back_ms);
    /* As --at, at once and until a minute after the time itself. */
    frame.from_ms = 0;
    frame.late_ms = booking_ms(BOOKING_PAST_MAX_S);
    assert_int_equal(typed(text, frame), back_ms);
    frame.now_ms = back_ms + (int64_t)fly_rng_below(&rng, 60000);
    assert_int_equal(typed(text, frame), back_ms);
}

/* JSON's form, and those of the C library, which `date` prints too. */
static void check_other_forms(int64_t ms, int64_t now_ms)
{
    const struct moment_frame frame = {.now_ms = now_ms};
    const time_t at = (time_t)(ms / 1000);
    char text[MOMENT_TEXT_SIZE];
    struct tm local;

    fly_time_format(ms, text);
    assert_int_equal(typed(text, (struct moment_frame){.zone = MOMENT_STATED}), ms);
    assert_non_null(localtime_r(&at, &local));
    assert_true(strftime(text, sizeof text, "%a %F %T %z", &local) > 0);
    assert_int_equal(typed(text, frame), at * 1000);
    assert_true(strftime(text, sizeof text, "%F %I:%M:%S %p %Z", &local) > 0);
    assert_int_equal(typed(text, frame), at * 1000);
}

static void check_around(int64_t center_s)
{
    static const int64_t spans_s[] = {200, 2 * HOUR_S, 9 * LOCAL_DAY_S};

    for (int i = 0; i < ROUNDS; i++) {
        const int64_t now_ms = center_s * 1000 + within_ms(spans_s[fly_rng_below(&rng, 3)]);
        const int64_t ms = (fly_rng_chance(&rng, 500) ? now_ms : center_s * 1000) +
                           within_ms(spans_s[fly_rng_below(&rng, 3)]);
        check_text(ms, now_ms, (enum moment_rounding)fly_rng_below(&rng, 3));
        check_other_forms(ms, now_ms);
    }
}

static void test_times(void **state)
{
    int changes = 0;

    (void)state;
    for (size_t z = 0; z < FLY_ARRAY_COUNT(zones); z++) {
        assert_int_equal(setenv("TZ", zones[z], 1), 0);
        tzset();
        check_around(YEAR_2026_S);
        for (int64_t s = YEAR_2026_S; s < YEAR_2026_S + YEAR_HOURS * HOUR_S; s += HOUR_S / 2) {
            if (local_reading_s(s) != local_reading_s(s - 1) + 1) {
                check_around(s);
                changes++;
            }
        }
    }
    assert_int_equal(changes, 10);
}

static void test_durations(void **state)
{
    char text[FLY_TIME_TEXT_SIZE];
    int64_t ms = 0;

    (void)state;
    for (int i = 0; i < ROUNDS; i++) {
        const uint32_t seconds = ((uint32_t)fly_rng_next(&rng) >> fly_rng_below(&rng, 32)) | 1;
        fly_duration_format(seconds, text);
        assert_true(fly_duration_parse(text, &ms));
        assert_int_equal(ms, seconds * INT64_C(1000));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_times),
                                       cmocka_unit_test(test_durations)};
    const char *given = getenv("FLY_SEED");
    const uint64_t seed = given != NULL ? strtoull(given, NULL, 10) : 1;

    (void)printf("seed %llu\n", (unsigned long long)seed);
    fly_rng_seed(&rng, seed);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
