/* Allowances keep thin disks out of the host's reserve, and leave space for small disks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/disk_space.h"

#define MB UINT64_C(1000000)
#define GB (1000 * MB)

enum { DISKS_MAX = 100, RUN_MS = 120000 };

static void test_reserve(void **state)
{
    static const struct {
        const char *what;
        uint64_t total, free, reserve;
        bool low;
    } cases[] = {
        {"a tiny disk", GB, 600 * MB, 256 << 20, false},
        {"a tiny disk near its reserve", GB, 500 * MB, 256 << 20, true},
        {"an SD card", 32 * GB, 4 * GB, 1600 * MB, false},
        {"an SD card below a tenth", 32 * GB, 3 * GB, 1600 * MB, true},
        {"a large disk below a tenth", 1000 * GB, 99 * GB, UINT64_C(2) << 30, true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        if (disk_space_reserve(cases[i].total) != cases[i].reserve ||
            disk_space_is_low(cases[i].total, cases[i].free) != cases[i].low) {
            fail_msg("%s", cases[i].what);
        }
    }
}

static void test_a_host_with_space_limits_no_default_disk(void **state)
{
    const struct disk_demand demand = {.spare_bytes = 3 * GB, .disks = 100};

    (void)state;
    assert_true(disk_space_allowance(&demand).bytes >= GB);
}

struct writer {
    uint64_t used;
    uint64_t used_at_check;
    uint64_t allowance;
    int64_t check_ms;
};

/* All disks write at the assumed rate, and check at different times. Returns the spare space. */
static int64_t fill(int64_t spare, uint32_t disks)
{
    struct writer writers[DISKS_MAX] = {{0}};

    for (uint32_t i = 0; i < disks; i++) {
        writers[i].check_ms = i % 7;
    }
    for (int64_t now_ms = 0; now_ms < RUN_MS; now_ms++) {
        uint64_t rate = DISK_SPACE_BYTES_PER_MS;
        for (uint32_t i = 0; i < disks; i++) {
            struct writer *w = &writers[(i + (uint32_t)now_ms) % disks];
            if (w->check_ms <= now_ms) {
                const struct disk_allowance granted = disk_space_allowance(
                    &(struct disk_demand){.spare_bytes = spare > 0 ? (uint64_t)spare : 0,
                                          .disks = disks,
                                          .used_bytes = w->used,
                                          .growing = w->used > w->used_at_check});
                *w = (struct writer){w->used, w->used, granted.bytes, now_ms + granted.interval_ms};
            }
            const uint64_t written = w->allowance < rate ? w->allowance : rate;
            w->allowance -= written;
            w->used += written;
            rate -= written;
            spare -= (int64_t)written;
        }
    }
    return spare;
}

static void test_writers_stay_out_of_the_reserve(void **state)
{
    static const uint64_t spares[] = {20 * MB, 300 * MB, 500 * MB, 3 * GB, 100 * GB};
    static const uint32_t counts[] = {1, 2, 10, DISKS_MAX};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(spares); i++) {
        for (size_t k = 0; k < FLY_ARRAY_COUNT(counts); k++) {
            const int64_t left = fill((int64_t)spares[i], counts[k]);
            /* the minimal allowance is the only one that is not divided */
            const int64_t low =
                counts[k] == 1 ? (int64_t)MB : -(int64_t)counts[k] * DISK_SPACE_ALLOWANCE_MIN;
            if (left < low || left > (int64_t)spares[i] / 8) {
                fail_msg("%u disks leave %lld of %llu bytes", counts[k], (long long)left,
                         (unsigned long long)spares[i]);
            }
        }
    }
}

static void test_a_large_disk_stops_before_a_small_one(void **state)
{
    struct disk_demand demand = {.spare_bytes = 100 * MB, .disks = 100, .used_bytes = GB};

    (void)state;
    assert_int_equal(disk_space_allowance(&demand).bytes, 0);
    demand.used_bytes = 10 * MB;
    assert_true(disk_space_allowance(&demand).bytes >= DISK_SPACE_ALLOWANCE_MIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reserve),
        cmocka_unit_test(test_a_host_with_space_limits_no_default_disk),
        cmocka_unit_test(test_writers_stay_out_of_the_reserve),
        cmocka_unit_test(test_a_large_disk_stops_before_a_small_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
