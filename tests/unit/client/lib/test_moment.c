/* moment: the times of a report's period and of a booking, in UTC and in a zone with daylight time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "client/lib/moment/moment.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static void test_texts(void **state)
{
    static const struct {
        const char *text;
        enum moment_zone zone;
        const char *utc; /* NULL: refused */
    } cases[] = {
        {"2h", MOMENT_LOCAL, "2027-01-15T06:00:00.000Z"},
        {"2026-03-29", MOMENT_LOCAL, "2026-03-28T23:00:00.000Z"},
        {"2026-03-30", MOMENT_LOCAL, "2026-03-29T22:00:00.000Z"},
        {"2026-03-30", MOMENT_UTC, "2026-03-30T00:00:00.000Z"},
        {"2026-07-01 09:30", MOMENT_LOCAL, "2026-07-01T07:30:00.000Z"},
        {"2026-07-01T09:30:05.250Z", MOMENT_LOCAL, "2026-07-01T09:30:05.250Z"},
        {"2026-07-01T09:30-05:30", MOMENT_UTC, "2026-07-01T15:00:00.000Z"},
        {"2026-03-29T02:30", MOMENT_LOCAL, NULL},
        {"2026-02-30", MOMENT_UTC, NULL},
        {"2026-13-01", MOMENT_UTC, NULL},
        {"2026-07-01T24:00", MOMENT_UTC, NULL},
        {"2026-07-01T09", MOMENT_UTC, NULL},
        {"2026-07-01T09:30 01:00", MOMENT_UTC, NULL},
        {"1969-07-01", MOMENT_UTC, "1970-01-01T00:00:01.000Z"},
        {"99999d", MOMENT_UTC, "1970-01-01T00:00:01.000Z"},
        {"now", MOMENT_LOCAL, "2027-01-15T08:00:00.000Z"},
        {"10 min ago", MOMENT_LOCAL, "2027-01-15T07:50:00.000Z"},
        {"9:00", MOMENT_LOCAL, "2027-01-15T08:00:00.000Z"},
        {"9:30", MOMENT_LOCAL, "2027-01-14T08:30:00.000Z"},
        {"7:30", MOMENT_UTC, "2027-01-15T07:30:00.000Z"},
        {"fri 2pm", MOMENT_LOCAL, "2027-01-08T13:00:00.000Z"},
        {"yesterday 12am", MOMENT_LOCAL, "2027-01-13T23:00:00.000Z"},
        {"2026-10-25 02:30", MOMENT_LOCAL, NULL},
        {"2026-10-25 02:30 CET", MOMENT_LOCAL, "2026-10-25T01:30:00.000Z"},
        {"2026-07-01 09:30 CST", MOMENT_LOCAL, NULL},
        {"2026-07-01 9:30 UTC", MOMENT_LOCAL, "2026-07-01T09:30:00.000Z"},
        {"2026-07-01Z", MOMENT_LOCAL, "2026-07-01T00:00:00.000Z"},
        {"2026-07-01t09:30:00.5z", MOMENT_STATED, "2026-07-01T09:30:00.500Z"},
        {"2026-07-01 09:30:00.1299999999-00:00", MOMENT_STATED, "2026-07-01T09:30:00.129Z"},
        {"2016-12-31T23:59:60Z", MOMENT_STATED, "2017-01-01T00:00:00.000Z"},
        {"2026-07-01T09:30:00", MOMENT_STATED, NULL},
        {"2026-07-01T09:30:00.Z", MOMENT_STATED, NULL},
        {"2026-07-01T09:30+24:00", MOMENT_STATED, NULL},
        {"now", MOMENT_STATED, NULL},
        {"+2h", MOMENT_LOCAL, NULL},
        {"3M", MOMENT_LOCAL, NULL},
        {"2026-11", MOMENT_LOCAL, NULL},
        {"Z", MOMENT_LOCAL, NULL},
        {"", MOMENT_UTC, NULL},
    };
    char text[FLY_TIME_TEXT_SIZE];

    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        int64_t ms = 0;
        const struct moment_frame frame = {.zone = cases[i].zone, .now_ms = INT64_C(1800000000000)};
        struct fly_error error;
        const bool good = moment_parse(cases[i].text, frame, &ms, &error) == FLY_OK;
        fly_time_format(ms, text);
        assert_string_equal(good ? text : "refused",
                            cases[i].utc != NULL ? cases[i].utc : "refused");
    }
}

/* It is Thursday, 26 March 2026, 13:00 local time, three days before daylight time begins. */
static void test_times_ahead(void **state)
{
    static const struct {
        const char *text;
        int64_t after_hours;
        const char *utc; /* NULL: refused */
    } cases[] = {
        {"now", 0, "2026-03-26T12:00:00.000Z"},
        {"+2h", 0, "2026-03-26T14:00:00.000Z"},
        {"+2h", 24, "2026-03-27T14:00:00.000Z"},
        {"14:00", 0, "2026-03-26T13:00:00.000Z"},
        {"9:30", 0, "2026-03-27T08:30:00.000Z"},
        {"18:00", 48, "2026-03-28T17:00:00.000Z"},
        {"8:00", 56, "2026-03-29T06:00:00.000Z"},
        {"thu 14:00", 0, "2026-03-26T13:00:00.000Z"},
        {"Thursday 13:00", 0, "2026-04-02T11:00:00.000Z"},
        {"today 9:00", 0, "2026-03-26T08:00:00.000Z"},
        {"tomorrow 09:00:30", 48, "2026-03-27T08:00:30.000Z"},
        {"sun 01:59", 0, "2026-03-29T00:59:00.000Z"},
        {"sun 02:30", 0, NULL},
        {"sun 03:00", 0, "2026-03-29T01:00:00.000Z"},
        {"2026-10-25T01:59", 0, "2026-10-24T23:59:00.000Z"},
        {"2026-10-25 02:30", 0, NULL},
        {"2026-10-25T02:30+01:00", 0, "2026-10-25T01:30:00.000Z"},
        {"2026-10-25T03:00", 0, "2026-10-25T02:00:00.000Z"},
        {"2pm", 0, "2026-03-26T13:00:00.000Z"},
        {"tomorrow 12:30 PM", 0, "2026-03-27T11:30:00.000Z"},
        {"+1h30", 0, "2026-03-26T13:30:00.000Z"},
        {"in 2h", 24, "2026-03-26T14:00:00.000Z"},
        {"2026-03-27 9:30", 0, "2026-03-27T08:30:00.000Z"},
        {"Fri 2026-03-27 18:00 +0100", 0, "2026-03-27T17:00:00.000Z"},
        {"Thu 2026-03-27 18:00", 0, NULL},
        {"next tue 9:00", 0, NULL},
        {"13pm", 0, NULL},
        {"14", 0, NULL},
        {"14.00", 0, NULL},
        {"07.01.2027", 0, NULL},
        {"2h", 0, NULL},
        {"thu", 0, NULL},
        {"th 14:00", 0, NULL},
        {"thursdays 14:00", 0, NULL},
        {"24:00", 0, NULL},
        {"14:00x", 0, NULL},
        {"2026-02-30T10:00", 0, NULL},
        {"", 0, NULL},
    };
    const int64_t now_ms = INT64_C(1774526400000);
    char text[FLY_TIME_TEXT_SIZE];
    struct fly_error error;

    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        int64_t ms = 0;
        const bool good =
            moment_parse_ahead(cases[i].text, now_ms, now_ms + cases[i].after_hours * 3600000, &ms,
                               &error) == FLY_OK;
        fly_time_format(ms, text);
        assert_string_equal(good ? text : "refused",
                            cases[i].utc != NULL ? cases[i].utc : "refused");
    }
}

static void test_texts_for_people(void **state)
{
    static const struct {
        int64_t after_s;
        enum moment_rounding rounding;
        const char *text;
    } cases[] = {
        {3600, MOMENT_UP, "Thu 14:00"},
        {3601, MOMENT_UP, "Thu 14:01"},
        {3659, MOMENT_DOWN, "Thu 14:00"},
        {3659, MOMENT_EXACT, "Thu 14:00:59"},
        {50, MOMENT_DOWN, "Thu 13:00:50"},
        {-60, MOMENT_DOWN, "Thu 2026-03-26 12:59"},
        {5 * 86400, MOMENT_DOWN, "Tue 14:00"},
        {7 * 86400 - 7200, MOMENT_DOWN, "Thu 2026-04-02 12:00"},
        {212 * 86400 + 45000, MOMENT_DOWN, "Sun 2026-10-25 02:30 +0200"},
        {212 * 86400 + 48600, MOMENT_DOWN, "Sun 2026-10-25 02:30 +0100"},
    };
    const int64_t now_ms = INT64_C(1774526400000);
    char text[MOMENT_TEXT_SIZE];

    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        assert_string_equal(
            moment_text(now_ms + cases[i].after_s * 1000, now_ms, cases[i].rounding, text),
            cases[i].text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_texts),
                                       cmocka_unit_test(test_times_ahead),
                                       cmocka_unit_test(test_texts_for_people)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
