/* What `flyrpc doctor` says about a node whose clock has jumped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/cluster/doctor_clock.h"

#define HOUR INT64_C(3600000)
#define MONTH (720 * HOUR)
#define TODAY INT64_C(1800000000000)

static void test_findings(void **state)
{
    static const struct {
        int64_t step_ms;
        int64_t error_ms;
        int64_t wall_ms;
        int64_t own_ms;
        size_t faults;
        const char *text;
    } rows[] = {
        {-TODAY, -TODAY, 0, TODAY, 1, "1970-01-01, which cannot be right"},
        {0, 0, 0, 0, 1, "1970-01-01, which cannot be right"},
        {2 * TODAY, 2 * TODAY, 3 * TODAY, TODAY, 1, "which cannot be right"},
        {MONTH, MONTH, TODAY + MONTH, TODAY, 1, "2027-02-14, but this computer has another date"},
        {-MONTH, -MONTH, TODAY - MONTH, TODAY, 1, "2026-12-16, but this computer has another date"},
        {-MONTH, 0, TODAY, TODAY, 0, "has been corrected"},
        {HOUR, HOUR, TODAY + HOUR, TODAY, 0, "has jumped forward"},
    };
    static struct command command = {.json = true};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct doctor d = {.command = &command, .findings = json_array()};
        Fly__V1__ClockJump jump = FLY__V1__CLOCK_JUMP__INIT;
        jump.step_ms = rows[i].step_ms;
        jump.error_ms = rows[i].error_ms;
        jump.wall_ms = rows[i].wall_ms;
        doctor_report_clock_jump(&d, "beta", &jump, rows[i].own_ms);
        assert_int_equal(json_array_size(d.findings), 1);
        const char *what =
            json_string_value(json_object_get(json_array_get(d.findings, 0), "what"));
        if (d.wrong != rows[i].faults || strstr(what, "the clock of beta") == NULL ||
            strstr(what, rows[i].text) == NULL) {
            fail_msg("row %zu: %zu faults, '%s'", i, d.wrong, what);
        }
        json_decref(d.findings);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_findings)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
