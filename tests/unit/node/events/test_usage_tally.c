/* usage_tally: which part of a reservation counts, for which rows, and how many rows fit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "node/events/usage_tally.h"
#include "proto/base/check.h"

static const struct devices two_gpus = {.kinds = {{"gpu", 2, 3, 0}}};

static struct usage_item item_of(int64_t started_ms, int64_t ended_ms)
{
    return (struct usage_item){"ana", "m1",      "ci,vision", "",      true,
                               500,   &two_gpus, started_ms,  ended_ms};
}

static void test_only_the_period_counts(void **state)
{
    static const struct {
        int64_t started_ms;
        int64_t ended_ms;
        uint32_t reservations;
        uint64_t ms;
        uint64_t waited_ms;
    } cases[] = {
        {100, 1000, 0, 0, 0},    {100, 1200, 1, 200, 0},       {1200, 1400, 1, 200, 7},
        {1800, 2500, 1, 200, 7}, {100, INT64_MAX, 1, 1000, 0}, {2000, INT64_MAX, 0, 0, 0},
        {1500, 1400, 1, 0, 7}, /* by two clocks */
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        struct usage_tally t = {.since_ms = 1000, .until_ms = 2000};
        const struct usage_item item = item_of(cases[i].started_ms, cases[i].ended_ms);
        Fly__V1__UsageReply reply = FLY__V1__USAGE_REPLY__INIT;
        usage_tally_add(&t, &item);
        usage_tally_add_wait(&t, &item, 7);
        usage_tally_tell(&t, &reply);
        assert_int_equal(reply.n_rows, cases[i].reservations);
        assert_int_equal(reply.total->machine_ms, cases[i].ms);
        assert_int_equal(reply.total->core_ms, cases[i].ms / 2);
        assert_int_equal(reply.n_rows > 0 ? reply.total->devices[0]->ms : 0, 2 * cases[i].ms);
        assert_int_equal(reply.total->waited_ms, cases[i].waited_ms);
        usage_tally_fini(&t);
    }
}

static void test_a_large_report_keeps_its_largest_rows_and_its_total(void **state)
{
    enum { MACHINES = 12000 };
    struct usage_tally t = {.until_ms = INT32_MAX, .by = FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE};
    Fly__V1__UsageReply reply = FLY__V1__USAGE_REPLY__INIT;
    char name[FLY_NAME_SIZE];

    (void)state;
    for (int i = 1; i <= MACHINES; i++) {
        struct usage_item item = item_of(0, i);
        (void)snprintf(name, sizeof name, "%063d", i);
        item.machine = name;
        usage_tally_add(&t, &item);
    }
    usage_tally_tell(&t, &reply);
    assert_in_range(reply.omitted_rows, 1, MACHINES / 2);
    assert_int_equal(reply.n_rows + reply.omitted_rows, MACHINES);
    assert_int_equal(reply.rows[reply.n_rows - 1]->machine_ms, reply.omitted_rows + 1);
    assert_int_equal(reply.total->machine_ms, MACHINES * (MACHINES + 1) / 2);
    assert_true(fly__v1__usage_reply__get_packed_size(&reply) < 1 << 20);
    usage_tally_fini(&t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_period_counts),
        cmocka_unit_test(test_a_large_report_keeps_its_largest_rows_and_its_total),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
