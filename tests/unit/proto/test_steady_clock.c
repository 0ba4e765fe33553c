/* steady_clock: a jump counts only once it has held, unless the time before it was impossible. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/steady_clock.h"

enum { NOW_S = 1800000000 };

static void test_jumps(void **state)
{
    static const struct {
        int64_t boot_s;
        int64_t wall_offset_s; /* from the true time */
        int64_t shown_offset_s;
        bool doubts;
    } rows[] = {{0, -NOW_S, -NOW_S, false}, {1, 0, 0, true},         {61, 0, 0, false},
                {62, 30, 30, false},        {63, 7200, 30, true},    {68, -7200, 30, true},
                {69, 0, 0, true},           {200, 0, 0, false},      {201, 7200, 0, true},
                {260, 7200, 0, true},       {261, 7200, 7200, false}};
    struct steady_clock c = {.has_begun = false};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const int64_t true_s = NOW_S + rows[i].boot_s;
        steady_clock_advance(&c,
                             (struct timeline_reading){rows[i].boot_s * 1000,
                                                       (true_s + rows[i].wall_offset_s) * 1000});
        assert_int_equal(c.wall_ms, (true_s + rows[i].shown_offset_s) * 1000);
        assert_int_equal(steady_clock_doubts(&c), rows[i].doubts);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_jumps)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
