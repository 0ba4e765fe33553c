/* moment: the times that a report's period takes, in UTC and in a zone with daylight time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "client/lib/moment.h"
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
        {"1969-07-01", MOMENT_UTC, NULL},
        {"99999d", MOMENT_UTC, NULL},
        {"", MOMENT_UTC, NULL},
    };
    char text[FLY_TIME_TEXT_SIZE];

    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        int64_t ms = 0;
        const bool good = moment_parse(cases[i].text, INT64_C(1800000000000), cases[i].zone, &ms);
        fly_time_format(ms, text);
        assert_string_equal(good ? text : "refused",
                            cases[i].utc != NULL ? cases[i].utc : "refused");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_texts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
