/* quota: the text of a limit on devices, and whether a request fits now, later or never. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/model/devices.h"
#include "proto/model/placing.h"
#include "proto/model/quota/quota.h"

static struct quota quota_of(uint64_t vms, const char *devices)
{
    struct quota quota = {.max.vms = vms};
    struct fly_error error;

    assert_int_equal(device_counts_read(&quota.max.devices, devices, &error), FLY_OK);
    return quota;
}

static struct quota_use use_of(const struct quota *quota, uint32_t count, const char *each)
{
    struct quota_use use = quota_nothing(quota);
    struct devices devices;

    assert_int_equal(devices_parse(each, &devices, NULL), FLY_OK);
    quota_add_vms(&use, count, MILLICORES, 1, &devices);
    return use;
}

static void test_texts(void **state)
{
    static const struct {
        const char *text;
        const char *result; /* of a limit that was gpu=2; NULL: refused */
    } rows[] = {
        {"", "gpu=2"},
        {"gpu=0", "gpu=0"},
        {"tpu=99999; fpga=1", "fpga=1,gpu=2,tpu=99999"},
        {"gpu=any,a=3", "a=3"},
        {"gpu", NULL},
        {"gpu=", NULL},
        {"=2", NULL},
        {"GPU=2", NULL},
        {"a=1,gpu=-1", NULL},
        {"gpu=2x", NULL},
        {"gpu=100000", NULL},
        {"gpu=18446744073709551617", NULL},
        {"abcdefghijklmnop=1", NULL},
        {"a=1 b=1 c=1 d=1 e=1 f=1", NULL},
    };
    char text[QUOTA_DEVICES_TEXT_SIZE];
    struct fly_error error;

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct device_counts counts = quota_of(0, "gpu=2").max.devices;
        const enum fly_status status = device_counts_read(&counts, rows[i].text, &error);
        assert_int_equal(status, rows[i].result != NULL ? FLY_OK : FLY_INVALID_ARGUMENT);
        assert_string_equal(device_counts_format(&counts, text),
                            rows[i].result != NULL ? rows[i].result : "gpu=2");
    }
}

static void test_verdicts(void **state)
{
    static const struct {
        const char *used;
        const char *each;
        uint32_t count;
        enum quota_verdict verdict;
    } rows[] = {
        {"gpu=1", "gpu=1", 1, QUOTA_FITS},  {"gpu=1", "gpu=2", 1, QUOTA_LATER},
        {"", "gpu=3", 1, QUOTA_NEVER},      {"", "gpu=1", 3, QUOTA_NEVER},
        {"", "fpga=1", 1, QUOTA_NEVER},     {"gpu=8", "tpu=8", 1, QUOTA_FITS},
        {"gpu=8", "gpu=1", 1, QUOTA_LATER}, {"", "", 3, QUOTA_LATER},
        {"", "", 4, QUOTA_NEVER},
    };
    const struct quota quota = quota_of(3, "gpu=2,fpga=0");

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct quota_use used = use_of(&quota, 1, rows[i].used);
        const struct quota_use wanted = use_of(&quota, rows[i].count, rows[i].each);
        assert_int_equal(quota_judge(&quota, &used, &wanted), rows[i].verdict);
    }
}

static void test_whole_machines_spend_their_devices(void **state)
{
    const struct quota quota = quota_of(0, "gpu=5");
    const struct quota_use used = use_of(&quota, 1, "gpu=1");
    struct size_limit limit = quota_largest(&quota, &used);
    struct devices server;

    (void)state;
    assert_int_equal(devices_parse("gpu=4", &server, NULL), FLY_OK);
    assert_true(size_limit_allows(&limit, 32, 1, &server));
    size_limit_spend(&limit, 32, 1, &server);
    assert_false(size_limit_allows(&limit, 32, 1, &server));
    assert_true(size_limit_allows(&limit, 32, 1, NULL));
}

static void test_a_count_without_a_kind_is_no_count(void **state)
{
    const struct quota earlier = quota_of(1, "");
    const struct quota quota = quota_of(0, "gpu=2");
    const struct quota_use known = use_of(&earlier, 1, "gpu=4");
    struct quota_use sum = quota_nothing(&quota);

    (void)state;
    assert_false(quota_add(&sum, &known));
    assert_int_equal(sum.vms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_verdicts),
        cmocka_unit_test(test_whole_machines_spend_their_devices),
        cmocka_unit_test(test_a_count_without_a_kind_is_no_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
