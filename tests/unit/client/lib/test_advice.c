/* advice: how each entrance words a setting or an action. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/advice.h"
#include "client/lib/app_settings.h"
#include "proto/base/check.h"

#define TOP "` at the top of flylight.toml"

static void test_settings(void **state)
{
    static const struct {
        enum advice_entrance entrance;
        bool is_project;
        const char *setting;
        const char *value;
        const char *text;
    } rows[] = {
        {ADVICE_COMMAND_LINE, false, "worker", NULL, "--worker"},
        {ADVICE_COMMAND_LINE, false, "runtime", "image", "--runtime image"},
        {ADVICE_PUSH, false, "worker", NULL, "`worker = true" TOP},
        {ADVICE_PUSH, false, "subdirectory", "a \"b\" or",
         "`subdirectory = \"a \\\"b\\\" or\"" TOP},
        {ADVICE_PUSH, false, "command", NULL,
         "`web = \"COMMAND\"` under [processes] in flylight.toml"},
        {ADVICE_BRANCH, false, "port", NULL,
         "`internal_port = PORT` under [http_service] in flylight.toml"},
        {ADVICE_BRANCH, false, "health", "tcp",
         "`type = \"tcp\"` under [[http_service.checks]] in flylight.toml"},
        {ADVICE_BRANCH, false, "memory", "shared:SIZE",
         "`memory = \"SIZE\"` under [[vm]] in flylight.toml"},
        {ADVICE_BRANCH, false, "volume", "a:/b:1GB",
         "`mounts = [{ source = \"a\", destination = \"/b\" }]" TOP},
        {ADVICE_BRANCH, true, "profile", NULL, "`profiles = [\"NAME\"]" TOP},
        {ADVICE_BRANCH, true, "sleep", "off",
         "`x-flylight: {sleep: \"off\"}` for the service in the Compose file"},
        {ADVICE_PUSH, true, "publish", "1:2", "a change of the project (set ports in its file)"},
        {ADVICE_PUSH, true, "unset", "file", "`git push -o unset=file`"},
        {ADVICE_BRANCH, false, "unset", "file", "`flyrpc deploy --unset file`"},
        {ADVICE_PUSH, false, "build-timeout", NULL, "`flyrpc deploy --build-timeout`"},
        {ADVICE_FORM, false, "worker", NULL, "the setting \"Worker\""},
        {ADVICE_FORM, false, "runtime", "image", "the setting \"Runtime: image\""},
        {ADVICE_FORM, false, "builder", "local", "`flyrpc deploy --builder local`"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        advice_set_entrance(rows[i].entrance);
        advice_set_project(rows[i].is_project);
        assert_string_equal(ADVISE_SETTING(rows[i].setting, rows[i].value), rows[i].text);
    }
}

static void test_several_values(void **state)
{
    json_t *files = json_pack("[s,s]", "a.yaml", "b.yaml");

    (void)state;
    advice_set_entrance(ADVICE_COMMAND_LINE);
    assert_string_equal(advice_of_values("file", files).text, "--file a.yaml --file b.yaml");
    advice_set_entrance(ADVICE_PUSH);
    assert_string_equal(advice_of_values("file", files).text,
                        "`compose_files = [\"a.yaml\", \"b.yaml\"]" TOP);
    json_decref(files);
}

static void expect_no_bare_option(const char *text)
{
    if (text[0] == '\0' || (strstr(text, "--") != NULL && strstr(text, "flyrpc ") == NULL)) {
        fail_msg("the user cannot follow '%s'", text);
    }
}

static void test_only_a_terminal_gets_bare_options(void **state)
{
    (void)state;
    for (enum advice_entrance entrance = ADVICE_PUSH; entrance <= ADVICE_FORM; entrance++) {
        advice_set_entrance(entrance);
        for (enum advice_action action = 0; action < ADVICE_ACTION_COUNT; action++) {
            expect_no_bare_option(ADVISE_ACTION(action));
        }
        for (size_t i = 0; i < app_setting_count; i++) {
            advice_set_project(true);
            expect_no_bare_option(ADVISE_SETTING(app_settings[i].name, NULL));
            advice_set_project(false);
            expect_no_bare_option(ADVISE_SETTING(app_settings[i].name, NULL));
        }
    }
}

static void test_a_long_value_is_cut(void **state)
{
    char value[2 * ADVICE_TEXT_SIZE] = "";

    (void)state;
    memset(value, 'x', sizeof value - 1);
    advice_set_entrance(ADVICE_COMMAND_LINE);
    assert_in_range(strlen(ADVISE_SETTING("name", value)), ADVICE_TEXT_SIZE - 2,
                    ADVICE_TEXT_SIZE - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_settings),
                                       cmocka_unit_test(test_several_values),
                                       cmocka_unit_test(test_only_a_terminal_gets_bare_options),
                                       cmocka_unit_test(test_a_long_value_is_cut)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
