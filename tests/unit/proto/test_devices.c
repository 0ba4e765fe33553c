/* devices: the texts that users and nodes write, and the numbers that VMs take. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "proto/model/devices.h"

static struct devices of(const char *text)
{
    struct devices d;

    assert_int_equal(devices_parse(text, &d, NULL), FLY_OK);
    return d;
}

static void assert_numbers(const struct devices *d, const char *want)
{
    char text[DEVICE_NUMBERS_SIZE];

    assert_string_equal(devices_format_numbers(d, text), want);
}

static void test_syntax(void **state)
{
    static const char *const bad[] = {
        "gpu=",      "gpu=0",   "gpu=65",      "gpu=-1",  "gpu=1.5",         "gpu=2x",
        "=2",        "2",       "GPU",         "gpu-a=1", "gpu,gpu",         "tpu",
        "a=32 b=32", "gpu=001", "a b c d e f", "gpu=1=1", "kind_of_16_chars"};
    char text[DEVICE_COUNTS_SIZE];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(bad); i++) {
        struct devices d = of("tpu");
        assert_int_equal(devices_add_text(&d, bad[i], NULL), FLY_INVALID_ARGUMENT);
        assert_string_equal(devices_format(&d, text), "tpu=1");
    }
    const struct devices d = of(" gpu=4; usb_3,fpga=02 ");
    assert_string_equal(devices_format(&d, text), "fpga=2,gpu=4,usb_3=1");
}

static struct devices row_of(const char *text)
{
    struct devices d;

    assert_int_equal(devices_parse_row(text, &d, NULL), FLY_OK);
    return d;
}

static void test_a_row_may_leave_numbers_out(void **state)
{
    const struct devices broken = row_of("gpu=[0 1 3]");
    const struct devices three = of("gpu=3");
    struct devices machine = of("gpu=4");
    struct devices cut = row_of("a=[1 2] b=[0 1 3] c=4");
    struct devices vm;

    (void)state;
    assert_int_not_equal(devices_parse("gpu=[0 1 3]", &vm, NULL), FLY_OK); /* as a wish */
    assert_true(devices_same_counts(&broken, &three) && !devices_same_rows(&broken, &three));
    devices_take(&machine, &three, &vm);
    assert_false(devices_resize(&machine, &broken));
    devices_give_back(&machine, &vm);
    assert_true(devices_resize(&machine, &broken));
    devices_take(&machine, &three, &vm);
    assert_numbers(&vm, "gpu=0,1,3");
    assert_false(devices_resize(&machine, &three));
    assert_true(devices_resize(&machine, &broken));
    devices_set_free(&machine, true);
    assert_numbers(&machine, "gpu=0,1,3");
    assert_int_equal(device_kind_told(&machine.kinds[0]), 7);
    devices_cut_at_gaps(&cut);
    assert_numbers(&cut, "b=0,1 c=0,1,2,3");
}

static void test_any_row_survives_its_text_and_its_bytes(void **state)
{
    struct fly_rng rng;
    size_t fitting = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int i = 0; i < 20000; i++) {
        const uint64_t broken = UINT64_C(1) << fly_rng_below(&rng, 64);
        const uint64_t numbers =
            (i % 2 == 0 ? fly_rng_next(&rng) | 1 : ~broken) >> fly_rng_below(&rng, 63) |
            (i % 2 == 0);
        struct devices row = {
            .kinds = {{"gpu", (uint32_t)__builtin_popcountll(numbers), numbers, 0}}};
        char text[DEVICE_COUNTS_SIZE];
        devices_find_gaps(&row);
        devices_set_free(&row, true);
        assert_int_equal(row.kinds[0].numbers, numbers);
        if (devices_format_row(&row, text)) {
            assert_int_equal(row_of(text).kinds[0].numbers, numbers);
            fitting++;
        } else {
            assert_true(i % 2 == 0 && row.kinds[0].count > 30);
        }
    }
    assert_true(fitting > 19000);
}

static void test_a_row_keeps_its_held_numbers(void **state)
{
    struct devices machine = of("fpga gpu=4");
    const struct devices two = of("gpu=2");
    const struct devices three = of("gpu=3");
    struct devices first;
    struct devices second;

    (void)state;
    devices_take(&machine, &two, &first);
    devices_take(&machine, &two, &second);
    assert_numbers(&second, "gpu=2,3");
    assert_int_equal(devices_fits(&machine, &two), 0);
    assert_true(devices_suffice(&machine, &two));
    assert_false(devices_take_exact(&machine, &second));
    devices_give_back(&machine, &first);
    assert_false(devices_resize(&machine, &three));
    assert_false(devices_resize(&machine, &(struct devices){0}));
    const struct devices larger = of("asic gpu=6");
    assert_true(devices_resize(&machine, &larger));
    devices_take(&machine, &three, &first);
    assert_numbers(&first, "gpu=0,1,4");
}

static void test_the_longest_texts_fit(void **state)
{
    const struct devices d = of("aaaaaaaaaaaaaaa=14 bbbbbbbbbbbbbbb=10 ccccccccccccccc=10 "
                                "ddddddddddddddd=10 eeeeeeeeeeeeeee=10 fffffffffffffff=10");
    struct device_texts texts;
    char shares[DEVICE_SHARES_SIZE];

    (void)state;
    device_texts_fill(&texts, &d);
    assert_non_null(
        strstr(devices_format_shares(texts.all, texts.free, shares), "fffffffffffffff=10/10"));
}

static void check_round_trips(const struct devices *d)
{
    uint8_t bytes[DEVICES_BYTES_MAX];
    char text[DEVICE_NUMBERS_SIZE];
    struct fly_writer w = fly_writer_over(bytes, sizeof bytes);
    struct devices back;

    assert_true(devices_parse_numbers(devices_format_numbers(d, text), &back));
    assert_numbers(&back, text);
    devices_put(&w, d);
    struct fly_reader r = fly_reader_over(bytes, w.size);
    devices_get(&r, &back);
    assert_false(w.failed || r.failed);
    assert_numbers(&back, text);
    back = of(devices_format(d, text));
    assert_true(devices_same_counts(d, &back));
}

static void test_random_texts(void **state)
{
    static const char *const pieces[] = {"gpu", "a", "fpga_", "Z", "=", "=", "=1", "=4",  "0",
                                         "63",  "9", ",",     " ", " ", ";", "-",  "\xff"};
    unsigned wishes = 0;
    unsigned holdings = 0;
    struct fly_rng rng;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int round = 0; round < 100000; round++) {
        char text[128] = "";
        struct devices d;
        for (uint64_t left = 1 + fly_rng_below(&rng, 9); left > 0; left--) {
            const size_t size = strlen(text);
            (void)snprintf(text + size, sizeof text - size, "%s",
                           pieces[fly_rng_below(&rng, FLY_ARRAY_COUNT(pieces))]);
        }
        if (devices_parse(text, &d, NULL) == FLY_OK) {
            check_round_trips(&d);
            wishes++;
        }
        if (devices_parse_numbers(text, &d)) {
            check_round_trips(&d);
            holdings++;
        }
        if (devices_parse_machine("gpu=4", text, &d)) {
            assert_true(d.kinds[0].numbers < 16);
        }
    }
    assert_true(wishes > 1000 && holdings > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_syntax),
        cmocka_unit_test(test_a_row_may_leave_numbers_out),
        cmocka_unit_test(test_any_row_survives_its_text_and_its_bytes),
        cmocka_unit_test(test_a_row_keeps_its_held_numbers),
        cmocka_unit_test(test_the_longest_texts_fit),
        cmocka_unit_test(test_random_texts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
