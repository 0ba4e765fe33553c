/* cookie: comes back whole, belongs to one kind only, and counts on within its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/slice/cookie.h"
#include "proto/base/check.h"

enum { PLACE_LAST = COOKIE_PLACES_MAX - 1, STEP_LAST = COOKIE_STEPS_MAX - 1 };

static const uint32_t generations[] = {0, 1, 0x00ffffff, 0x01000000, UINT32_MAX - 1, UINT32_MAX};
static const uint32_t places[] = {0, 1, 0xff, 0x100, PLACE_LAST - 1, PLACE_LAST};
static const uint32_t steps[] = {0, 1, 0x7f, 0x80, STEP_LAST - 1, STEP_LAST};

static void assert_same(struct cookie a, struct cookie b)
{
    assert_int_equal(a.kind, b.kind);
    assert_int_equal(a.generation, b.generation);
    assert_int_equal(a.place, b.place);
    assert_int_equal(a.step, b.step);
}

static void test_comes_back_whole(void **state)
{
    (void)state;
    for (enum cookie_kind kind = COOKIE_LAUNCH; kind <= COOKIE_LOSS; kind++) {
        for (size_t i = 0; i < FLY_ARRAY_COUNT(generations); i++) {
            for (size_t j = 0; j < FLY_ARRAY_COUNT(places); j++) {
                for (size_t k = 0; k < FLY_ARRAY_COUNT(steps); k++) {
                    const struct cookie t = {kind, generations[i], places[j], steps[k]};
                    assert_same(cookie_decode(cookie_encode(t)), t);
                }
            }
        }
    }
}

/* From the first cookie to the last, each kind lies above the one before, and 0 below them all. */
static void test_kinds_never_meet(void **state)
{
    uint64_t last = 0;

    (void)state;
    for (enum cookie_kind kind = COOKIE_LAUNCH; kind <= COOKIE_LOSS; kind++) {
        const struct cookie all = {kind, UINT32_MAX, PLACE_LAST, STEP_LAST};
        uint64_t first = cookie_encode((struct cookie){.kind = kind});
        assert_true(first > last);
        last = cookie_encode(all);
        assert_true(last > first);
    }
}

/* A launch and a sweep are given their first cookie and count by themselves. */
static void test_counts_on(void **state)
{
    const struct cookie launch = {COOKIE_LAUNCH, 7, PLACE_LAST, 0};
    const struct cookie sweep = {.kind = COOKIE_SWEEP};

    (void)state;
    for (uint32_t step = 0; step <= STEP_LAST; step++) {
        struct cookie next = launch;
        next.step = step;
        assert_same(cookie_decode(cookie_encode(launch) + step), next);
    }
    assert_int_equal(cookie_decode(cookie_encode(sweep) + (UINT64_C(1) << 56) - 1).kind,
                     COOKIE_SWEEP);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_comes_back_whole),
        cmocka_unit_test(test_kinds_never_meet),
        cmocka_unit_test(test_counts_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
