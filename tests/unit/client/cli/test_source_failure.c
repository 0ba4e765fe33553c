/* The mark by which a follower learns that a deploy could not read its source. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/cli/source_failure.h"

/* Also checks that the follower passes the output on as it was. */
static bool is_marked(const char *text)
{
    json_t *original = json_loads(text, 0, NULL);
    json_t *output = json_deep_copy(original);

    source_failure_mark(output);
    const bool marked = source_failure_take(output);
    assert_true(json_equal(original, output));
    json_decref(original);
    json_decref(output);
    return marked;
}

static void test_only_a_noted_failure_is_marked(void **state)
{
    static const char error[] = "{\"error\":{\"message\":\"git cannot clone: cannot be fetched\"}}";

    (void)state;
    source_failure_ask(true);
    assert_false(is_marked(error));
    source_failure_note();
    assert_true(is_marked(error));
    assert_false(is_marked("{\"name\":\"shop\"}"));
    assert_false(source_failure_take(NULL));
    source_failure_ask(false);
    assert_false(is_marked(error));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_a_noted_failure_is_marked)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
