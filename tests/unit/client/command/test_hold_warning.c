/* hold_warning: each end has one warning, which comes in time for a checkpoint. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/command/reserve/hold_warning.h"

enum { PACE_MS = 60000, HOUR_MS = 3600000 };

static void test_each_end_has_one_warning(void **state)
{
    struct hold_warning w = {.lead_ms = 600000};

    (void)state;
    hold_warning_follow(&w, 0, PACE_MS);
    assert_int_equal(hold_warning_due_ms(&w), INT64_MAX);
    hold_warning_follow(&w, HOUR_MS, PACE_MS);
    assert_int_equal(hold_warning_due_ms(&w), HOUR_MS - 600000);
    hold_warning_tried(&w, false, HOUR_MS - 600000);
    assert_int_equal(hold_warning_due_ms(&w), HOUR_MS - 599000);
    hold_warning_tried(&w, true, HOUR_MS - 599000);
    hold_warning_follow(&w, HOUR_MS + 30, PACE_MS);
    assert_int_equal(hold_warning_due_ms(&w), INT64_MAX);
    hold_warning_follow(&w, 2 * HOUR_MS, PACE_MS);
    assert_int_equal(hold_warning_due_ms(&w), 2 * HOUR_MS - 600000);
}

static void test_it_precedes_sigterm(void **state)
{
    const struct hold_grant last = {.until_ms = HOUR_MS, .pace_ms = PACE_MS};

    (void)state;
    for (int64_t lead_ms = 0; lead_ms <= 60000; lead_ms += 1000) {
        struct hold_warning w = {.lead_ms = lead_ms};
        hold_warning_follow(&w, HOUR_MS, PACE_MS);
        assert_true(lead_ms == 0 ? hold_warning_due_ms(&w) == INT64_MAX
                                 : hold_notice_ms(&last) - hold_warning_due_ms(&w) >= lead_ms / 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_end_has_one_warning),
                                       cmocka_unit_test(test_it_precedes_sigterm)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
