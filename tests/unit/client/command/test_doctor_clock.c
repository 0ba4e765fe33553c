/* What `flyrpc doctor` says about a node whose clock has jumped. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/command/doctor/doctor_clock.h"

#define JUMP(kind) FLY__V1__CLOCK_JUMP_KIND__CLOCK_JUMP_##kind
#define HOUR INT64_C(3600000)
#define MONTH (720 * HOUR)
#define TODAY INT64_C(1800000000000)

static void test_findings(void **state)
{
    static const struct {
        int64_t step_ms;
        Fly__V1__ClockJumpKind kind;
        int64_t wall_ms;
        int64_t own_ms;
        size_t faults;
        const char *text;
    } rows[] = {
        {-TODAY, JUMP(UNCONFIRMED), 0, TODAY, 1, "1970-01-01, which cannot be right"},
        {0, JUMP(UNCONFIRMED), 0, 0, 1, "1970-01-01, which cannot be right"},
        {2 * TODAY, JUMP(UNCONFIRMED), 3 * TODAY, TODAY, 1, "which cannot be right"},
        {MONTH, JUMP(UNCONFIRMED), TODAY + MONTH, TODAY, 1,
         "2027-02-14, but this computer has another date"},
        {-MONTH, JUMP(UNCONFIRMED), TODAY - MONTH, TODAY, 1,
         "2026-12-16, but this computer has another date"},
        {-MONTH, JUMP(CORRECTION), TODAY, TODAY, 0, "has been corrected"},
        {HOUR, JUMP(UNCONFIRMED), TODAY + HOUR, TODAY, 0, "has jumped forward"},
        {5 * HOUR - 1, JUMP(UNCONFIRMED), TODAY + 5 * HOUR, TODAY, 0, "forward by 5 h"},
    };
    static struct command command = {.json = true};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct doctor d = {.command = &command};
        Fly__V1__ClockJump jump = FLY__V1__CLOCK_JUMP__INIT;
        jump.step_ms = rows[i].step_ms;
        jump.kind = rows[i].kind;
        jump.wall_ms = rows[i].wall_ms;
        Fly__V1__Member member = FLY__V1__MEMBER__INIT;
        char name[] = "beta";
        member.name = name;
        member.self = true;
        member.clock_jump = &jump;
        doctor_report_clock_jump(&d, &member, rows[i].own_ms);
        assert_int_equal(d.count, 1);
        const char *what = d.findings[0].summary;
        if (d.wrong != rows[i].faults || strstr(what, "the clock of beta") == NULL ||
            strstr(what, rows[i].text) == NULL) {
            fail_msg("row %zu: %zu faults, '%s'", i, d.wrong, what);
        }
        doctor_fini(&d);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_findings)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
