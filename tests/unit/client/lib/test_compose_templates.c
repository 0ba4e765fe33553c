/* Which references of a Compose project a secret fills, and which files a list of files skips. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/deploy/compose/stack.h"
#include "client/deploy/kept/persistent.h"
#include "client/lib/input/template.h"
#include "client/lib/scratch.h"
#include "proto/base/check.h"

static char directory[SCRATCH_PATH_SIZE];

static void write_file(const char *name, const char *text)
{
    FILE *file = fopen(stack_format("%s/%s", directory, name), "we");

    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static const char *dump(const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    const char *copy = stack_format("%s", text != NULL ? text : "");

    free(text);
    return copy;
}

/* The variable X of the service, or else its command with a bar before each argument. */
static const char *describe(const json_t *project, const json_t *secrets)
{
    const json_t *web = json_object_get(json_object_get(project, "services"), "web");
    const json_t *command = json_object_get(web, "command");
    const json_t *x = json_object_get(json_object_get(web, "environment"), "X");
    const char *text = "";

    for (size_t i = 0; i < (x != NULL ? 1 : json_array_size(command)); i++) {
        const char *template = json_string_value(x != NULL ? x : json_array_get(command, i));
        text = stack_format(
            "%s%s%s", text, x != NULL ? "" : "|",
            json_string_value(persistent_hold(template_fill(template, secrets, NULL))));
    }
    return text;
}

static const struct {
    const char *keys;
    const char *dotenv;
    const char *with; /* the secret PW; NULL: the project is refused */
    const char *without;
    const char *warning; /* or the refusal; NULL: there is none */
} rows[] = {
    {"environment: {X: 'a${PW}b'}", "", "as $e'b", "ab", NULL},
    {"environment: ['X=$PW=$$PW']", "PW=old", "s $e'=$PW", "old=$PW", NULL},
    {"environment: {X: '${PW:-none}'}", "", "s $e'", "none", NULL},
    {"environment: {X: '${OTHER:-${PW:?}}'}", "", "s $e'", "", NULL},
    {"environment: {X: 'u${PW:+:$PW}'}", "", "u:s $e'", "u", NULL},
    {"environment: {X: '${URL:?}'}", "URL=db://${PW}", "db://s $e'", "db://", NULL},
    {"environment: {X: '${COPY:-none}'}", "COPY=${PW}", "s $e'", "", NULL},
    {"environment: {X: '${COPY:-none}'}", "COPY=${OTHER-}", "none", "none", NULL},
    {"env_file: .env", "X=${PW}!", "s $e'!", "!", NULL},
    {"environment: ['${PAIR}']", "PAIR=X=1", "1", "1", NULL},
    {"command: run ${ARGS} --key=${PW}", "ARGS=-a -b\nPW=\"o;l'd\"", "|run|-a|-b|--key=s $e'",
     "|run|-a|-b|--key=o;l'd", NULL},
    {"command: run ${PW:+--key $PW}", "", "|run|--key|s $e'", "|run|--key|", NULL},
    {"command: [run, '${PW}']", "PW=a b", "|run|s $e'", "|run|a b", NULL},
    {"command: run ${PW}", "PW=a b", "|run|a|b", "|run|a|b", "write the command as a list"},
    {"ports: ['${PW}:80']", "PW=81", "", "", "compose.yaml:4: the secret PW does not fill"},
    {"build: {args: [TOKEN]}", "TOKEN=${PW}", "", "", "the secret PW does not fill"},
    {"hostname: ${PW:?}", "", NULL, NULL, "PW is required, and its secret cannot fill it"},
    {"environment: {X: '${OTHER:?why}'}", "", NULL, NULL, "OTHER is required: why"},
};

static void test_references(void **state)
{
    json_t *secrets = persistent_hold(json_pack("{s:s}", "PW", "s $e'"));
    const struct compose_request request = {
        .directory = directory, .name = "shop", .confined = true, .secrets = secrets};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct compose_project project;
        struct fly_error error = {0};
        write_file("compose.yaml",
                   stack_format("services:\n  web:\n    image: x\n    %s\n", rows[i].keys));
        write_file(".env", rows[i].dotenv);
        if (compose_read(&request, &project, &error) != FLY_OK) {
            if (rows[i].with != NULL || strstr(error.text, rows[i].warning) == NULL) {
                fail_msg("%s: %s", rows[i].keys, error.text);
            }
            continue;
        }
        const char *with = describe(project.templates, secrets);
        const char *without = describe(project.config, NULL);
        const char *warnings = dump(project.warnings);
        if (rows[i].with == NULL || strcmp(with, rows[i].with) != 0 ||
            strcmp(without, rows[i].without) != 0 ||
            strstr(warnings, rows[i].warning != NULL ? rows[i].warning : "[]") == NULL) {
            fail_msg("%s: '%s', '%s', %s", rows[i].keys, with, without, warnings);
        }
        assert_false(template_has_references(dump(project.config)));
        assert_false(template_has_references(dump(project.variables)));
        compose_free(&project);
    }
}

static const char *warnings_for(const char *files)
{
    const struct compose_request request = {.directory = directory,
                                            .files = persistent_hold(json_loads(files, 0, NULL)),
                                            .confined = true};
    struct compose_project project;
    struct fly_error error = {0};

    assert_int_equal(compose_read(&request, &project, &error), FLY_OK);
    const char *warnings = dump(project.warnings);
    compose_free(&project);
    return warnings;
}

static const char *advice(void)
{
    return json_string_value(persistent_hold(compose_file_options(directory, "compose.yaml")));
}

static void test_override_files(void **state)
{
    static const char project[] = "services: {web: {image: x}}";

    (void)state;
    assert_int_equal(unsetenv("COMPOSE_FILE"), 0);
    write_file(".env", "");
    write_file("compose.yaml", project);
    write_file("prod.yaml", project);
    assert_string_equal(advice(), "--file compose.yaml");
    write_file("compose.override.yaml", project);
    assert_string_equal(advice(), "--file compose.yaml --file compose.override.yaml");
    assert_non_null(strstr(warnings_for("[\"compose.yaml\"]"), "override.yaml is not read"));
    assert_string_equal(warnings_for("[\"compose.yaml\",\"compose.override.yaml\"]"), "[]");
    assert_string_equal(warnings_for("[\"prod.yaml\"]"), "[]");
    assert_string_equal(warnings_for("[]"), "[]");
    write_file(".env", "STAGE=prod\nCOMPOSE_FILE=compose.yaml:${STAGE}.yaml");
    assert_string_equal(advice(), "--file compose.yaml --file prod.yaml");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_references),
                                       cmocka_unit_test(test_override_files)};

    FLY_CHECK(scratch_folder(directory));
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    scratch_remove(directory);
    return failed;
}
