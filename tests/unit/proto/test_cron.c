/*
 * Times of plans against a naive way to find them: minute after minute, with the C library's
 * calendar.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/cron.h"

enum { MINUTE_S = 60, DAY_S = 86400 };

static int64_t at(const char *text)
{
    struct tm tm = {.tm_isdst = 0};

    assert_non_null(strptime(text, "%Y-%m-%d %H:%M", &tm));
    return (int64_t)timegm(&tm) * 1000;
}

static void test_times(void **state)
{
    static const struct {
        const char *cron;
        const char *after;
        const char *next;
    } rows[] = {
        {"0 3 * * *", "2026-12-24 19:40", "2026-12-25 03:00"},
        {"0 3 * * *", "2026-12-25 03:00", "2026-12-26 03:00"},
        {"*/15 * * * *", "2026-12-31 23:46", "2027-01-01 00:00"},
        {"5,35 9-17 * * mon-fri", "2026-12-25 17:35", "2026-12-28 09:05"},
        {"0 0 29 2 *", "2026-01-01 00:00", "2028-02-29 00:00"},
        {"0 0 29 2 *", "2096-03-01 00:00", "2104-02-29 00:00"},
        {"0 0 13 * fri", "2026-12-24 00:00", "2026-12-25 00:00"},
        {"0 0 1 jan 7", "2026-12-31 00:00", "2027-01-01 00:00"},
        {"30/10 1 * * *", "2026-01-01 01:30", "2026-01-01 01:40"},
        {"@hourly", "2026-01-01 01:30", "2026-01-01 02:00"},
        {"@weekly", "2026-12-24 01:30", "2026-12-27 00:00"},
    };
    struct cron cron;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_true(cron_parse(rows[i].cron, &cron));
        assert_int_equal(cron_next(&cron, at(rows[i].after)), at(rows[i].next));
    }
}

static void test_refused(void **state)
{
    static const char *const texts[] = {
        "",           "* * * *",     "* * * * * *",  "60 * * * *",  "* 24 * * *", "* * 0 * *",
        "* * * 13 *", "* * * * 8",   "5-1 * * * *",  "*/0 * * * *", "a * * * *",  "1, * * * *",
        "0 0 30 2 *", "* * * foo *", "1000 * * * *", "@never",      "1 2 3 4 5x", "--1 * * * *",
    };
    struct cron cron;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        if (cron_parse(texts[i], &cron)) {
            fail_msg("taken: '%s'", texts[i]);
        }
    }
}

static bool fits(const unsigned *v, const char *const *any, time_t now)
{
    struct tm tm;

    assert_non_null(gmtime_r(&now, &tm));
    const bool day = any[2] != NULL || (unsigned)tm.tm_mday == v[2];
    const bool weekday = any[4] != NULL || (unsigned)tm.tm_wday == v[4] % 7;
    return (any[0] != NULL || (unsigned)tm.tm_min == v[0]) &&
           (any[1] != NULL || (unsigned)tm.tm_hour == v[1]) &&
           (any[3] != NULL || (unsigned)tm.tm_mon + 1 == v[3]) &&
           (any[2] != NULL || any[4] != NULL ? day && weekday : day || weekday);
}

static void test_against_the_calendar(void **state)
{
    static const unsigned from[] = {0, 0, 1, 1, 0};
    static const unsigned count[] = {60, 24, 28, 12, 8};
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (unsigned turn = 0; turn < 300; turn++) {
        const char *any[5];
        char text[64] = "";
        unsigned v[5];
        struct cron cron;
        for (unsigned i = 0; i < 5; i++) {
            v[i] = from[i] + (unsigned)fly_rng_below(&rng, count[i]);
            any[i] = i == 3 || fly_rng_below(&rng, 2) == 0 ? "*" : NULL;
            const size_t used = strlen(text);
            (void)(any[i] != NULL ? snprintf(text + used, sizeof text - used, "* ")
                                  : snprintf(text + used, sizeof text - used, "%u ", v[i]));
        }
        time_t now = (time_t)fly_rng_below(&rng, INT64_C(100) * 365 * DAY_S);
        assert_true(cron_parse(text, &cron));
        const int64_t next = cron_next(&cron, (int64_t)now * 1000);
        for (now = (now / MINUTE_S + 1) * MINUTE_S; !fits(v, any, now); now += MINUTE_S) {
        }
        if (next != (int64_t)now * 1000) {
            fail_msg("'%s': %lld, should %lld", text, (long long)next / 1000, (long long)now);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_times),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_against_the_calendar),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
