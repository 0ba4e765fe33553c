/* ticket: comes back whole, belongs to one kind only, and counts on within its own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/slice/ticket.h"
#include "proto/base/check.h"

enum { PLACE_LAST = TICKET_PLACES_MAX - 1, STEP_LAST = TICKET_STEPS_MAX - 1 };

static const uint32_t generations[] = {0, 1, 0x00ffffff, 0x01000000, UINT32_MAX - 1, UINT32_MAX};
static const uint32_t places[] = {0, 1, 0xff, 0x100, PLACE_LAST - 1, PLACE_LAST};
static const uint32_t steps[] = {0, 1, 0x7f, 0x80, STEP_LAST - 1, STEP_LAST};

static void assert_same(struct ticket a, struct ticket b)
{
    assert_int_equal(a.kind, b.kind);
    assert_int_equal(a.generation, b.generation);
    assert_int_equal(a.place, b.place);
    assert_int_equal(a.step, b.step);
}

static void test_comes_back_whole(void **state)
{
    (void)state;
    for (enum ticket_kind kind = TICKET_LAUNCH; kind <= TICKET_LOSS; kind++) {
        for (size_t i = 0; i < FLY_ARRAY_COUNT(generations); i++) {
            for (size_t j = 0; j < FLY_ARRAY_COUNT(places); j++) {
                for (size_t k = 0; k < FLY_ARRAY_COUNT(steps); k++) {
                    const struct ticket t = {kind, generations[i], places[j], steps[k]};
                    assert_same(ticket_decode(ticket_encode(t)), t);
                }
            }
        }
    }
}

/* From the first ticket to the last, each kind lies above the one before, and 0 below them all. */
static void test_kinds_never_meet(void **state)
{
    uint64_t last = 0;

    (void)state;
    for (enum ticket_kind kind = TICKET_LAUNCH; kind <= TICKET_LOSS; kind++) {
        const struct ticket all = {kind, UINT32_MAX, PLACE_LAST, STEP_LAST};
        uint64_t first = ticket_encode((struct ticket){.kind = kind});
        assert_true(first > last);
        last = ticket_encode(all);
        assert_true(last > first);
    }
}

/* A launch and a sweep are given their first ticket and count by themselves. */
static void test_counts_on(void **state)
{
    const struct ticket launch = {TICKET_LAUNCH, 7, PLACE_LAST, 0};
    const struct ticket sweep = {.kind = TICKET_SWEEP};

    (void)state;
    for (uint32_t step = 0; step <= STEP_LAST; step++) {
        struct ticket next = launch;
        next.step = step;
        assert_same(ticket_decode(ticket_encode(launch) + step), next);
    }
    assert_int_equal(ticket_decode(ticket_encode(sweep) + (UINT64_C(1) << 56) - 1).kind,
                     TICKET_SWEEP);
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
