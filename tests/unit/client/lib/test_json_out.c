/* json_out: the text equals the dump of the tree. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"

static void put_all(struct json_out *out, const char *text)
{
    json_out_object(out, NULL);
    json_out_text(out, "text", text);
    json_out_text_or_null(out, "or_null", text);
    json_out_text_if_any(out, "if_any", text);
    json_out_labels(out, "labels", text);
    json_out_array(out, "list");
    json_out_object(out, NULL);
    json_out_close(out);
    json_out_number(out, NULL, 0);
    json_out_number(out, NULL, UINT64_MAX);
    json_out_bool(out, NULL, false);
    json_out_time_or_null(out, NULL, 1700000000012);
    json_out_close(out);
    json_out_members(out, json_pack("{s:o,s:[i]}", "member", shape_text(text), "numbers", -1));
    json_out_close(out);
}

static void text_equals_tree(void **state)
{
    static char long_text[2 * RPC_TEXT_SIZE];
    const char *const texts[] = {
        NULL,          "",     "a=b,c",        "{",      "\"\\", "\n\t\x1b\x7f",
        "caf\xc3\xa9", "\xff", "\xe2\x80\xa8", long_text};

    (void)state;
    memset(long_text, 'x', sizeof long_text - 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(texts); i++) {
        struct json_out as_tree = {.makes_tree = true};
        struct json_out as_text = {.makes_tree = false};
        put_all(&as_tree, texts[i]);
        put_all(&as_text, texts[i]);
        json_t *tree = json_out_take_tree(&as_tree);
        char *want = shape_dump(tree, JSON_COMPACT);
        char *got = json_out_take_text(&as_text);
        assert_string_equal(got, want);
        assert_non_null(
            strstr(got, "[{},0,9223372036854775807,false,\"2023-11-14T22:13:20.012Z\"]"));
        free(got);
        free(want);
        json_decref(tree);
    }
}

static void a_missing_value_spoils_the_whole(void **state)
{
    (void)state;
    for (int makes_tree = 0; makes_tree <= 1; makes_tree++) {
        struct json_out out = {.makes_tree = makes_tree};
        json_out_array(&out, NULL);
        json_out_value(&out, NULL, NULL);
        put_all(&out, "later");
        json_out_close(&out);
        assert_true(makes_tree ? json_out_take_tree(&out) == NULL
                               : json_out_take_text(&out) == NULL);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(text_equals_tree),
                                       cmocka_unit_test(a_missing_value_spoils_the_whole)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
