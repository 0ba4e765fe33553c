/* built_with: when a deploy builds again, and which arguments a Dockerfile declares. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/deploy/kept/built_with.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "client/source/dockerfile/arguments.h"

static struct variables live;

static json_t *parse(const char *text)
{
    return persistent_hold(json_loads(text, 0, NULL));
}

/* Returns what the deploy adds to the release's identity. */
static const char *deploy(const char *scope, const char *variables)
{
    json_t *built = persistent_hold(built_with_make(json_string(scope)));
    const char *salt =
        built_with_add_digest(built, parse(variables), NULL, persistent_hold(record_read(&live)));

    record_replace(&live, persistent_hold(json_pack("{s:O}", BUILT_MEMBER, built)));
    return salt != NULL ? salt : "";
}

static void test_only_a_changed_variable_changes_the_release(void **state)
{
    (void)state;
    record_replace(&live, parse("{}"));
    assert_string_equal(deploy(BUILT_ALL, "{\"A\":\"1\"}"), "");
    assert_string_equal(deploy(BUILT_ALL, "{\"A\":\"1\",\"KEY\":null,\"FLYLIGHT_X\":\"1\"}"), "");
    assert_true(built_with_note_change(&live, "A"));
    const char *second = deploy(BUILT_ALL, "{\"A\":\"2\"}");
    assert_string_not_equal(second, "");
    assert_string_equal(deploy(BUILT_ALL, "{\"A\":\"2\"}"), second);
    assert_string_not_equal(deploy(BUILT_ALL, "{\"A\":\"1\"}"), second);
}

static void test_an_installation_depends_on_its_own_settings(void **state)
{
    (void)state;
    record_replace(&live, parse("{}"));
    assert_string_equal(deploy(BUILT_PACKAGES, "{}"), "");
    assert_false(built_with_note_change(&live, "LOG"));
    assert_string_equal(deploy(BUILT_PACKAGES, "{\"LOG\":\"1\"}"), "");
    assert_true(built_with_note_change(&live, "npm_config_omit"));
    assert_string_not_equal(deploy(BUILT_PACKAGES, "{\"npm_config_omit\":\"dev\"}"), "");
}

static void test_a_release_of_an_older_client_remembers_a_change(void **state)
{
    (void)state;
    record_replace(&live, parse("{}"));
    (void)built_with_note_change(&live, "LOG");
    assert_string_equal(deploy(BUILT_PACKAGES, "{\"LOG\":\"1\"}"), "");
    record_replace(&live, parse("{}"));
    (void)built_with_note_change(&live, "LOG");
    assert_string_not_equal(deploy(BUILT_ALL, "{\"LOG\":\"1\"}"), "");
}

static void test_declared_arguments(void **state)
{
    json_t *found = persistent_hold(dockerfile_list_arguments(
        "ARG A\nFROM a\n# ARG B\nRUN <<END\nARG C\nEND\narg D=\"x E\" \\\n F=1\nARG A"));

    (void)state;
    assert_true(json_equal(found, parse("{\"A\":1,\"D\":7,\"F\":7}")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_changed_variable_changes_the_release),
        cmocka_unit_test(test_an_installation_depends_on_its_own_settings),
        cmocka_unit_test(test_a_release_of_an_older_client_remembers_a_change),
        cmocka_unit_test(test_declared_arguments),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
