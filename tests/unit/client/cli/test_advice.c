/* advice: what a message recommends to a user without a command line. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "client/cli/advice.h"
#include "proto/base/check.h"

#define TOP "` at the top of flylight.toml"

static void test_recommended_options_become_lines(void **state)
{
    static const struct {
        enum advice_entrance entrance;
        bool is_project;
        const char *text;
        const char *fitted; /* NULL: the text stays */
    } rows[] = {
        {ADVICE_COMMAND_LINE, false, "deploy it with --worker", NULL},
        {ADVICE_PUSH, false, "deploy it with --worker", "deploy it with `worker = true" TOP},
        {ADVICE_PUSH, false, "use --file a.yaml --file b.yaml; or not",
         "use `compose_files = [\"a.yaml\", \"b.yaml\"]" TOP "; or not"},
        {ADVICE_FILES, false, "use --port to choose",
         "use `internal_port = PORT` under [http_service] in flylight.toml to choose"},
        {ADVICE_FILES, false, "use --health tcp",
         "use `type = \"tcp\"` under [[http_service.checks]] in flylight.toml"},
        {ADVICE_FILES, false, "raise it with --memory shared:SIZE",
         "raise it with `memory = \"SIZE\"` under [[vm]] in flylight.toml"},
        {ADVICE_FILES, false, "use --volume a:/b:1GB",
         "use `mounts = [{ source = \"a\", destination = \"/b\" }]" TOP},
        {ADVICE_FILES, false, "old: --runtime image changes that",
         "old: `runtime = \"image\"" TOP " changes that"},
        {ADVICE_FILES, true, "choose a profile with --profile",
         "choose a profile with `profiles = [\"NAME\"]" TOP},
        {ADVICE_FILES, true, "use --sleep off",
         "use `x-flylight: {sleep: \"off\"}` for the service in the Compose file"},
        {ADVICE_PUSH, true, "use --unset file", "use `git push -o unset=file`"},
        {ADVICE_FILES, false, "use --unset file", "use `flyrpc deploy --unset file`"},
        {ADVICE_PUSH, false, "see --build-timeout", "see `flyrpc deploy --build-timeout`"},
        {ADVICE_IMAGE, false, "use --worker", "use `flyrpc deploy --worker`"},
        {ADVICE_PUSH, false, "give the command after --, or add a Procfile", "add a Procfile"},
        {ADVICE_PUSH, false, "keeping --port 3000", NULL},
        {ADVICE_PUSH, false, "flylight.toml:2: disk: --disk: 'huge' is not a size", NULL},
        {ADVICE_PUSH, false, "--worker cannot be combined with --port or --health", NULL},
        {ADVICE_PUSH, false, "the whole log: flyrpc logs shop --release 2", NULL},
        {ADVICE_PUSH, false, "try it with --unknown", NULL},
    };
    char text[256];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        advice_set_entrance(rows[i].entrance);
        advice_set_project(rows[i].is_project);
        (void)snprintf(text, sizeof text, "%s", rows[i].text);
        for (int pass = 0; pass < 2; pass++) {
            advice_fit(text, sizeof text);
            assert_string_equal(text, rows[i].fitted != NULL ? rows[i].fitted : rows[i].text);
        }
    }
}

static void test_a_text_without_room_stays_whole(void **state)
{
    char text[] = "use --worker";

    (void)state;
    advice_set_entrance(ADVICE_PUSH);
    advice_fit(text, sizeof text);
    assert_string_equal(text, "use --worker");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_recommended_options_become_lines),
                                       cmocka_unit_test(test_a_text_without_room_stays_whole)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
