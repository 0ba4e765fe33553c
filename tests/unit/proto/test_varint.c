/* varint: the bytes of protobuf's encoding guide, and input that does not end. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/check.h"
#include "proto/base/varint.h"

static const struct {
    uint64_t value;
    size_t size;
    uint8_t bytes[FLY_VARINT_MAX];
} vectors[] = {
    {0, 1, {0}},
    {127, 1, {0x7f}},
    {128, 2, {0x80, 0x01}},
    {150, 2, {0x96, 0x01}},
    {16384, 3, {0x80, 0x80, 0x01}},
    {UINT32_MAX, 5, {0xff, 0xff, 0xff, 0xff, 0x0f}},
    {UINT64_MAX, 10, {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01}},
};

static void values_have_their_bytes(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(vectors); i++) {
        uint8_t bytes[FLY_VARINT_MAX] = {0};
        const uint8_t *at = bytes;
        uint64_t value = 1;

        assert_int_equal(fly_varint_put(bytes, vectors[i].value), vectors[i].size);
        assert_memory_equal(bytes, vectors[i].bytes, sizeof bytes);
        assert_true(fly_varint_take(&at, bytes + sizeof bytes, FLY_VARINT_MAX, &value));
        assert_int_equal(value, vectors[i].value);
        assert_ptr_equal(at, bytes + vectors[i].size);
    }
}

static void a_cut_or_long_varint_changes_nothing(void **state)
{
    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(vectors); i++) {
        const uint8_t *at = vectors[i].bytes;
        uint64_t value = 1;

        assert_false(fly_varint_take(&at, at + vectors[i].size - 1, FLY_VARINT_MAX, &value));
        assert_false(fly_varint_take(&at, at + FLY_VARINT_MAX, vectors[i].size - 1, &value));
        assert_ptr_equal(at, vectors[i].bytes);
        assert_int_equal(value, 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_have_their_bytes),
        cmocka_unit_test(a_cut_or_long_varint_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
