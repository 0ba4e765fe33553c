/* When a disk counts as failed, or as full. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/platform/runtime/agent/disk/verdict.h"
#include "node/platform/runtime/keeper/fs/host_space.h"
#include "proto/base/check.h"

#define MIB (UINT64_C(1) << 20)

static void add_probes(struct disk_verdict *v, int error, int count)
{
    for (int i = 0; i < count; i++) {
        disk_verdict_add_probe(v, error);
    }
}

static void test_only_io_errors_are_a_failure(void **state)
{
    static const struct {
        int error;
        int verdict;
    } rows[] = {
        {0, 0},      {EIO, EIO},  {EROFS, EROFS}, {EUCLEAN, EUCLEAN}, {ENOSPC, 0},
        {EDQUOT, 0}, {EMFILE, 0}, {ENOMEM, 0},    {ENOENT, 0},        {EACCES, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct disk_verdict v = {0};
        add_probes(&v, rows[i].error, DISK_FAILURE_PROBES - 1);
        assert_int_equal(v.error, 0);
        add_probes(&v, rows[i].error, 1);
        assert_int_equal(v.error, rows[i].verdict);
        add_probes(&v, rows[i].error, 1000);
        assert_int_equal(v.error, rows[i].verdict);
    }
}

static void test_an_error_that_passes_is_no_failure(void **state)
{
    struct disk_verdict v = {0};

    (void)state;
    for (int i = 0; i < 100; i++) {
        add_probes(&v, EIO, DISK_FAILURE_PROBES - 1);
        assert_true(disk_verdict_is_suspect(&v));
        add_probes(&v, 0, 1);
        assert_false(disk_verdict_is_suspect(&v));
    }
}

static void test_recovery_needs_a_series_of_good_probes(void **state)
{
    struct disk_verdict v = {0};

    (void)state;
    add_probes(&v, EIO, DISK_FAILURE_PROBES);
    add_probes(&v, EMFILE, 1000);
    add_probes(&v, 0, DISK_RECOVERY_PROBES - 1);
    add_probes(&v, EIO, 1);
    add_probes(&v, 0, DISK_RECOVERY_PROBES - 1);
    assert_int_equal(v.error, EIO);
    add_probes(&v, 0, 1);
    assert_int_equal(v.error, 0);
}

static void test_one_hang_is_a_failure(void **state)
{
    struct disk_verdict v = {0};

    (void)state;
    disk_verdict_add_hang(&v);
    add_probes(&v, 0, DISK_RECOVERY_PROBES - 1);
    disk_verdict_add_hang(&v);
    add_probes(&v, 0, DISK_RECOVERY_PROBES - 1);
    assert_int_equal(v.error, ETIMEDOUT);
    add_probes(&v, 0, 1);
    assert_int_equal(v.error, 0);
}

static void test_a_full_disk_needs_a_margin_to_have_room(void **state)
{
    static const struct {
        uint64_t bytes, inodes;
        bool full;
    } steps[] = {
        {5 * MIB, 1000, false},   {0, 1000, true},        {5 * MIB, 1000, true},
        {100 * MIB, 1000, false}, {100 * MIB, 0, true},   {100 * MIB, 20, true},
        {100 * MIB, 1000, false}, {100 * MIB, 20, false},
    };
    struct disk_verdict v = {0};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(steps); i++) {
        disk_verdict_add_space(&v, steps[i].bytes, steps[i].inodes);
        assert_int_equal(v.full, steps[i].full);
        assert_int_equal(v.error, 0);
    }
}

static void test_low_space_counts_claims_and_the_trash(void **state)
{
    struct host_space space = {.total_bytes = 10000 * MIB,
                               .free_bytes = 2000 * MIB,
                               .reserve_bytes = 500 * MIB,
                               .spare_bytes = 1500 * MIB};

    (void)state;
    assert_false(host_space_is_low(&space, 0));
    space.spare_bytes = 100 * MIB; /* VMs have written the rest, and not flushed it yet */
    assert_true(host_space_is_low(&space, 0));
    assert_false(host_space_is_low(&space, 500 * MIB));
    space.free_bytes = space.spare_bytes = 0;
    assert_true(host_space_is_low(&space, 500 * MIB));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_io_errors_are_a_failure),
        cmocka_unit_test(test_an_error_that_passes_is_no_failure),
        cmocka_unit_test(test_recovery_needs_a_series_of_good_probes),
        cmocka_unit_test(test_one_hang_is_a_failure),
        cmocka_unit_test(test_a_full_disk_needs_a_margin_to_have_room),
        cmocka_unit_test(test_low_space_counts_claims_and_the_trash),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
