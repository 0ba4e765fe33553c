/* descriptors: who gets how many of them, and the soft limit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sys/resource.h>

#include "node/slice/descriptor_shares.h"
#include "proto/base/check.h"
#include "proto/base/descriptors.h"

static void test_shares(void **state)
{
    static const struct {
        const char *what;
        uint32_t limit;
        struct descriptor_shares wish;
        struct descriptor_shares got;
        uint32_t wanted;
    } rows[] = {
        {"all fit", 12000, {1024, 1792, 8192, 0, 0}, {1024, 1792, 8192, 0, 48}, 11120},
        {"just", 11120, {1024, 1792, 8192, 0, 0}, {1024, 1792, 8192, 0, 48}, 11120},
        {"the usual hard limit of old",
         4096,
         {1024, 1792, 8192, 0, 0},
         {1024, 1480, 1480, 0, 48},
         11120},
        {"half for RPC", 1024, {1024, 1792, 8192, 0, 0}, {456, 228, 228, 0, 48}, 11120},
        {"no other nodes", 1024, {1024, 0, 8192, 0, 0}, {456, 0, 456, 0, 48}, 9328},
        {"RPC alone", 1024, {1024, 0, 0, 0, 0}, {912, 0, 0, 0, 48}, 1136},
        {"few", 256, {1024, 0, 0, 0, 0}, {144, 0, 0, 0, 48}, 1136},
        {"nothing left", 64, {1024, 1792, 8192, 0, 0}, {1, 1, 1, 0, 16}, 11120},
        {"none at all", 0, {1024, 0, 0, 0, 0}, {1, 0, 0, 0, 0}, 1136},
        {"a door too", 16384, {1024, 1792, 8192, 2176, 0}, {1024, 1792, 8192, 2176, 48}, 13296},
        {"an eighth for the door", 3000, {1024, 0, 0, 2176, 0}, {1024, 0, 0, 375, 48}, 3312},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct descriptor_shares s = rows[i].wish;
        uint32_t wanted = descriptor_shares_fit(&s, rows[i].limit);
        if (wanted != rows[i].wanted || s.rpc != rows[i].got.rpc ||
            s.cluster != rows[i].got.cluster || s.dash != rows[i].got.dash ||
            s.door != rows[i].got.door || s.kept != rows[i].got.kept) {
            fail_msg("%s: rpc %u cluster %u dash %u kept %u wanted %u", rows[i].what, s.rpc,
                     s.cluster, s.dash, s.kept, wanted);
        }
    }
}

static void test_raise(void **state)
{
    struct rlimit before;
    struct rlimit files;

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    files = before;
    files.rlim_cur = 100;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(descriptors_raise(60), 100); /* never lowered */
    assert_int_equal(descriptors_raise(200), 200);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &files), 0);
    assert_int_equal(files.rlim_cur, 200);
    assert_int_equal(files.rlim_max, before.rlim_max);
    if (before.rlim_max < INT32_MAX) {
        assert_int_equal(descriptors_raise(INT32_MAX), before.rlim_max);
    }
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_shares), cmocka_unit_test(test_raise)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
