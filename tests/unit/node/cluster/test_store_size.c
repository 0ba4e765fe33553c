/* The decisions that bound etcd's size: snapshots, compaction and defragmentation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/cluster/managed_etcd/upkeep_plan.h"
#include "node/etcd/core/snapshot_plan.h"

#define MB INT64_C(1000000)

static void test_snapshots(void **state)
{
    (void)state;
    /* a queue that grew, one that was drained, one with turnover, and a long log */
    assert_false(snapshot_plan_pays((struct log_span){10000, 150 * MB}, 0, 149 * MB));
    assert_true(snapshot_plan_pays((struct log_span){300, 9000}, 150 * MB, 10 * MB));
    assert_true(snapshot_plan_pays((struct log_span){5000, 75 * MB}, 150 * MB, 150 * MB));
    assert_true(snapshot_plan_pays((struct log_span){40000, 10 * MB}, 0, 10 * MB));

    assert_true(snapshot_plan_due((struct log_span){4096, MB}, MB, 0));
    assert_false(snapshot_plan_due((struct log_span){4096, MB}, 150 * MB, 0));
    assert_true(snapshot_plan_due((struct log_span){1, 30}, 150 * MB, 60000));
    assert_false(snapshot_plan_due((struct log_span){0, 0}, 150 * MB, 600000));

    assert_int_equal(snapshot_plan_kept((struct log_span){4096, MB}), 1024);
    assert_int_equal(snapshot_plan_kept((struct log_span){64, 8 << 20}), 128);
}

static void test_only_the_leader_compacts_and_then_rests(void **state)
{
    struct upkeep_plan plan = {0};
    struct upkeep_status own = {
        .id = 1, .leader = 2, .revision = 7, .file_bytes = 99 * MB, .used_bytes = 90 * MB};

    (void)state;
    assert_int_equal(upkeep_next(&plan, &own, 0), UPKEEP_WAIT);
    own.leader = 1;
    assert_int_equal(upkeep_next(&plan, &own, 5000), UPKEEP_COMPACT);
    assert_int_equal(plan.compacted, 7);
    assert_int_equal(upkeep_next(&plan, &own, 10000), UPKEEP_RECOUNT);
    assert_int_equal(upkeep_next(&plan, &own, 900000), UPKEEP_WAIT);
}

static void test_a_file_must_stay_sparse(void **state)
{
    struct upkeep_plan plan = {0};
    const struct upkeep_status sparse = {.id = 1, .file_bytes = 300 * MB, .used_bytes = 100 * MB};
    const struct upkeep_status full = {.id = 1, .file_bytes = 300 * MB, .used_bytes = 150 * MB};

    (void)state;
    assert_int_equal(upkeep_next(&plan, &sparse, 100000), UPKEEP_WAIT);
    assert_int_equal(upkeep_next(&plan, &full, 110000), UPKEEP_WAIT);
    assert_int_equal(upkeep_next(&plan, &sparse, 120000), UPKEEP_WAIT);
    assert_int_equal(upkeep_next(&plan, &sparse, 140000), UPKEEP_DEFRAGMENT);
    assert_int_equal(upkeep_next(&plan, &sparse, 145000), UPKEEP_WAIT);
}

static void test_defragmenting_needs_healthy_members_and_space(void **state)
{
    const struct upkeep_status healthy = {
        .leader = 2, .committed = 9000, .applied = 9000, .used_bytes = 100 * MB};
    const struct upkeep_status unhealthy[] = {{.leader = 0, .applied = 9000},
                                              {.leader = 3, .applied = 9000},
                                              {.leader = 2, .committed = 9000, .applied = 7000},
                                              {.leader = 2, .applied = 9000, .learner = true}};
    struct upkeep_status all[] = {healthy, healthy, healthy};

    (void)state;
    assert_true(upkeep_may_defragment(all, 3, 3, 900 * MB));
    assert_false(upkeep_may_defragment(all, 3, 3, 150 * MB));
    assert_false(upkeep_may_defragment(all, 2, 3, 900 * MB));
    assert_false(upkeep_may_defragment(all, 2, 2, 900 * MB));
    for (size_t member = 0; member < 3; member++) {
        for (size_t fault = 0; fault < 4; fault++) {
            all[member] = unhealthy[fault];
            assert_false(upkeep_may_defragment(all, 3, 3, 900 * MB));
        }
        all[member] = healthy;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_snapshots),
        cmocka_unit_test(test_only_the_leader_compacts_and_then_rests),
        cmocka_unit_test(test_a_file_must_stay_sparse),
        cmocka_unit_test(test_defragmenting_needs_healthy_members_and_space)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
