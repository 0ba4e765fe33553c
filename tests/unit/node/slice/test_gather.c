/* When an entry for etcd waits for those whom the last one answered. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/slice/gather.h"

enum { NOW_MS = 1000 };

static struct gather after(uint32_t early, uint32_t answered)
{
    struct gather g = {.calls = early};

    for (uint32_t i = 0; i < answered; i++) {
        gather_answered(&g, NOW_MS);
    }
    return g;
}

static void test_few_or_very_many_do_not_wait(void **unused)
{
    struct gather few = after(3, GATHER_LEAST - 1);
    struct gather many = after(GATHER_MOST, 200);

    (void)unused;
    assert_false(gather_waits(&few, true, NOW_MS));
    assert_false(gather_waits(&many, true, NOW_MS));
}

static void test_until_most_are_back(void **unused)
{
    struct gather g = after(32, 32);

    (void)unused;
    g.calls += 27;
    assert_true(gather_waits(&g, true, NOW_MS));
    g.calls++;
    assert_false(gather_waits(&g, true, NOW_MS));
}

static void test_not_for_long(void **unused)
{
    struct gather g = after(32, 32);

    (void)unused;
    assert_true(gather_waits(&g, true, NOW_MS + GATHER_MS - 1));
    assert_int_equal(gather_deadline(&g, INT64_MAX), NOW_MS + GATHER_MS);
    assert_false(gather_waits(&g, true, NOW_MS + GATHER_MS));
    assert_int_equal(gather_deadline(&g, INT64_MAX), INT64_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_few_or_very_many_do_not_wait),
        cmocka_unit_test(test_until_most_are_back),
        cmocka_unit_test(test_not_for_long),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
