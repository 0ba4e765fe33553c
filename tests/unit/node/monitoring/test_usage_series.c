/* series: a file of fixed size answers as a list of all samples would, for as long as it keeps
 * them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/monitoring/usage/series.h"
#include "proto/base/rng.h"

enum {
    DAY_S = 86400,
    BEGIN_S = 1800000000,
    SAMPLES = 16 * DAY_S / SERIES_FINE_S,
    POINTS_MAX = 500
};

static uint8_t requests[SAMPLES]; /* 0: no sample was taken */

static void check_range(int fd, const struct series_range *range)
{
    static struct series_values seen[POINTS_MAX];

    for (uint32_t i = 0; i < range->points; i++) {
        seen[i] = (struct series_values){.of = {0}};
    }
    series_read(fd, range, seen);
    for (uint32_t i = 0; i < range->points; i++) {
        const int64_t from_s = range->from_s + (int64_t)i * range->step_s - BEGIN_S;
        uint64_t sum = 0;
        uint64_t highest = 0;
        for (int64_t s = from_s; s < from_s + range->step_s && s / SERIES_FINE_S < SAMPLES;
             s += SERIES_FINE_S) {
            const uint8_t one = requests[s / SERIES_FINE_S];
            sum += one;
            highest = one > highest ? one : highest;
        }
        assert_int_equal(seen[i].of[SERIES_REQUESTS], sum);
        assert_int_equal(seen[i].of[SERIES_LATENCY_MAX_MS], highest);
    }
}

static void test_against_list(void **state)
{
    const int64_t now_s = BEGIN_S + (int64_t)SAMPLES * SERIES_FINE_S;
    const int fd = memfd_create("ring", 0);
    struct fly_rng rng;
    struct stat file;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int i = 0; i < SAMPLES; i++) { /* the gaps leave outdated slots in both rings */
        requests[i] = i / 700 % 3 == 1 ? 0 : (uint8_t)fly_rng_next(&rng);
        const struct series_values sample = {
            .of = {[SERIES_REQUESTS] = requests[i], [SERIES_LATENCY_MAX_MS] = requests[i]}};
        assert_true(requests[i] == 0 ||
                    series_add(fd, BEGIN_S + (int64_t)i * SERIES_FINE_S, &sample));
    }
    assert_int_equal(fstat(fd, &file), 0);
    assert_in_range(file.st_size, 1, 4 * SERIES_FIELDS * (SERIES_FINE_SLOTS + SERIES_COARSE_SLOTS));
    for (int i = 0; i < 2000; i++) {
        const uint64_t back_s = 1 + fly_rng_next(&rng) % (i % 2 == 0 ? 7 * DAY_S : 6 * 3600);
        const int64_t from_s = now_s - (int64_t)back_s;
        const int64_t to_s = from_s + 1 + (int64_t)(fly_rng_next(&rng) % back_s);
        const uint32_t points = 2 + (uint32_t)(fly_rng_next(&rng) % (POINTS_MAX - 1));
        const struct series_range range = series_choose(from_s, to_s, points, now_s);
        assert_true(series_range_ok(&range));
        assert_in_range(range.points, 1, points);
        assert_true(range.from_s < from_s + range.step_s);
        assert_true(range.from_s + (int64_t)range.points * range.step_s >= to_s);
        if (range.from_s >= now_s - 7 * DAY_S) { /* a first step may begin before the history */
            check_range(fd, &range);
        }
    }
    (void)close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_against_list)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
