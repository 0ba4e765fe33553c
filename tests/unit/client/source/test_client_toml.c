/* toml: what a file says, in JSON, and each refusal with its line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/source/toml/toml.h"
#include "proto/base/check.h"

static void test_read(void **state)
{
    static const struct {
        const char *text;
        const char *json;
    } rows[] = {
        {"a = [2024-02-29, 1979-05-27 07:32:00.5+01:00, 07:32:00, -inf, nan] # x",
         "{\"a\":[\"2024-02-29\",\"1979-05-27 07:32:00.5+01:00\",\"07:32:00\",\"-inf\",\"nan\"]}"},
        {"", "{}"},
        {"\n# nothing\r\n \t# here", "{}"},
        {"a = 1\nb = 3_000\r\nc = +7\nd = -0\n", "{\"a\":1,\"b\":3000,\"c\":7,\"d\":0}"},
        {"a = 0x1F\nb = 0o17\nc = 0b1_0", "{\"a\":31,\"b\":15,\"c\":2}"},
        {"a = 1.5\nb = 1e3\nc = true\nd = false",
         "{\"a\":1.5,\"b\":1000.0,\"c\":true,\"d\":false}"},
        {"a = 'C:\\x'\nb = \"\\t\\\"\\u00e9\\U0001F600\"",
         "{\"a\":\"C:\\\\x\",\"b\":\"\\t\\\"é😀\"}"},
        {"a = \"\"\"\nx\r\n  y \\\n\n   z\"\"\"\"\"", "{\"a\":\"x\\n  y z\\\"\\\"\"}"},
        {"a = '''\n'x' '''", "{\"a\":\"'x' \"}"},
        {"a = ''\nb = \"\"", "{\"a\":\"\",\"b\":\"\"}"},
        {"a = [1, [ ], # one\n [2,\n 'x',],\n]", "{\"a\":[1,[],[2,\"x\"]]}"},
        {"a = {b = 1, c.d = [{e = 2}]}", "{\"a\":{\"b\":1,\"c\":{\"d\":[{\"e\":2}]}}}"},
        {"'a b' = 1\n\"\" = 2\n3 = 4", "{\"a b\":1,\"\":2,\"3\":4}"},
        {"a.b = 1\na . c = 2", "{\"a\":{\"b\":1,\"c\":2}}"},
        {"[a]\nb = 1\n[ a . c ]\nd = 2", "{\"a\":{\"b\":1,\"c\":{\"d\":2}}}"},
        {"[a.b]\nc = 1\n[a]\nd = 2", "{\"a\":{\"b\":{\"c\":1},\"d\":2}}"},
        {"[[a]]\nb = 1\n[a.c]\nd = 2\n[[a]]\n[[a.e]]\n[[a.e]]\nf = 3",
         "{\"a\":[{\"b\":1,\"c\":{\"d\":2}},{\"e\":[{},{\"f\":3}]}]}"},
        {"[a]\nb.c = 1\n[a.b.d]\ne = 2", "{\"a\":{\"b\":{\"c\":1,\"d\":{\"e\":2}}}}"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_error error = {0};
        struct toml toml;
        if (toml_read(&toml, rows[i].text, &error) != FLY_OK) {
            fail_msg("%s: %s", rows[i].text, error.text);
        }
        char *json = json_dumps(toml.root, JSON_COMPACT);
        json_t *want = json_loads(rows[i].json, 0, NULL);
        if (!json_equal(toml.root, want)) {
            fail_msg("%s: %s", rows[i].text, json);
        }
        json_decref(want);
        free(json);
        toml_fini(&toml);
    }
}

static void test_refused(void **state)
{
    static const struct {
        const char *text;
        const char *begin;
        const char *part;
    } rows[] = {
        {"a", "1: ", "needs a value after ="},
        {"a =", "1: ", "missing"},
        {"# one\ra = 1", "1: ", "invalid key"},
        {"a = 1 b = 2", "1: ", "expected a new line"},
        {"\n\na = 2023-02-29", "3: ", "put strings in quotes"},
        {"a = 1.", "1: ", "put strings in quotes"},
        {"a = 01", "1: ", "put strings in quotes"},
        {"a = 1__0", "1: ", "put strings in quotes"},
        {"a = null", "1: ", "put strings in quotes"},
        {"a = x", "1: ", "put strings in quotes"},
        {"a = 99999999999999999999", "1: ", "put strings in quotes"},
        {"a = \"x\nb = 1", "1: ", "missing closing quote"},
        {"a = '''x\ny", "1: ", "missing closing quote"},
        {"a = \"\\d\"", "1: ", "single quotes"},
        {"a = \"\\ud800\"", "1: ", "invalid Unicode escape"},
        {"a = 24:00:00", "1: ", "put strings in quotes"},
        {"a = infinity", "1: ", "put strings in quotes"},
        {"a = \"\x01\"", "1: ", "control character"},
        {"a = [1 2]", "1: ", "expected , or"},
        {"a = [1,,2]", "1: ", "missing"},
        {"a = {b = 1", "1: ", "expected , or"},
        {"a = 1\n\na = 2", "3: ", "on line 1"},
        {"[a]\n[b]\n[a]", "3: ", "on line 1"},
        {"a = {b = 1}\n[a.c]", "2: ", "line 1"},
        {"a = [1]\n[[a]]", "2: ", "on line 1"},
        {"[[a]]\n[a]", "2: ", "on line 1"},
        {"[a.b]\n[a]\nb.c = 1", "3: ", "already"},
        {"a.b = 1\n[a]", "2: ", "already"},
        {"a = 1\na.b = 2", "2: ", "already"},
        {"[a", "1: ", "must end with ]"},
        {"[[a]", "1: ", "must end with ]]"},
        {"= 1", "1: ", "invalid key"},
        {"[]", "1: ", "invalid key"},
        {"a = \"\xff\"", "1: ", "UTF-8"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct fly_error error = {0};
        struct toml toml;
        if (toml_read(&toml, rows[i].text, &error) == FLY_OK) {
            fail_msg("taken: %s", rows[i].text);
        }
        assert_null(toml.root);
        if (strstr(error.text, rows[i].begin) != error.text ||
            strstr(error.text, rows[i].part) == NULL) {
            fail_msg("%s: %s", rows[i].text, error.text);
        }
    }
}

static void test_lines(void **state)
{
    struct fly_error error;
    struct toml toml;

    (void)state;
    assert_int_equal(toml_read(&toml, "a = 1\n[b]\nc = [\n 1]\nd = {\n e = 2}\n", &error), FLY_OK);
    const json_t *b = json_object_get(toml.root, "b");
    assert_int_equal(toml_line(&toml, toml.root, "a"), 1);
    assert_int_equal(toml_line(&toml, toml.root, "b"), 2);
    assert_int_equal(toml_line(&toml, b, "c"), 3);
    assert_int_equal(toml_line(&toml, json_object_get(b, "d"), "e"), 6);
    assert_int_equal(toml_line(&toml, b, "a"), 0);
    toml_fini(&toml);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_read),
        cmocka_unit_test(test_refused),
        cmocka_unit_test(test_lines),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
