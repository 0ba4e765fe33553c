/* What a release tells about its source, and how edits change its kept files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/app_source.h"
#include "proto/base/check.h"

#define TEXT(text) ((char *)(uintptr_t)(text))
#define FILES "{\"files\":{\"compose.yaml\":{\"text\":\"a\"}}}"

struct release {
    const char *kind;
    const char *deploy; /* the two records */
    const char *source;
    const char *address;
    const char *branch;
    const char *image;
};

static json_t *describe(const struct release *r, const char *setting)
{
    const char *const names[] = {"FLYLIGHT_DEPLOY", "FLYLIGHT_SOURCE", "MODE"};
    const char *const values[] = {r->deploy, r->source, setting};
    Fly__V1__Variable variables[FLY_ARRAY_COUNT(names)];
    Fly__V1__Variable *env[FLY_ARRAY_COUNT(names)];
    Fly__V1__Workload workload = FLY__V1__WORKLOAD__INIT;
    Fly__V1__Release release = FLY__V1__RELEASE__INIT;
    Fly__V1__Image image = FLY__V1__IMAGE__INIT;
    size_t count = 0;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names); i++) {
        fly__v1__variable__init(&variables[i]);
        variables[i].name = TEXT(names[i]);
        variables[i].value = TEXT(values[i]);
        env[count] = &variables[i];
        count += values[i] != NULL;
    }
    release.address = TEXT(r->address != NULL ? r->address : "");
    release.branch = TEXT(r->branch != NULL ? r->branch : "");
    image.name = TEXT(r->image);
    workload.release = &release;
    workload.image = r->image != NULL ? &image : NULL;
    return app_source_describe(&(struct app_source){&workload, env, count});
}

static bool same_version(const json_t *a, const json_t *b)
{
    return json_equal(json_object_get(a, "version"), json_object_get(b, "version"));
}

static void test_each_source_has_its_own_version(void **state)
{
    static const struct release rows[] = {
        {.kind = "other"},
        {"other", .deploy = "{\"origin\":\"/srv/shop\"}", .image = "shop-built"},
        {"other", .deploy = "{\"origin\":\"/srv/shop\"}", .source = "{\"cause\":\"large\"}"},
        {"other", .deploy = "not JSON", .source = "[1]"},
        {"files", .deploy = "{\"origin\":\"/srv/shop\"}", .source = FILES},
        {"files", .deploy = "{\"origin\":\"an archive\"}", .source = FILES},
        {"image", .deploy = "{\"origin\":\"image nginx\"}", .image = "nginx:1"},
        {"image", .deploy = "{\"origin\":\"image nginx\"}", .image = "nginx:2"},
        {"git", .address = "https://h/r"},
        {"git", .address = "https://h/r", .branch = "next"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        json_t *one = describe(&rows[i], NULL);
        assert_string_equal(json_string_value(json_object_get(one, "kind")), rows[i].kind);
        for (size_t k = 0; k < FLY_ARRAY_COUNT(rows); k++) {
            json_t *other = describe(&rows[k], "a setting");
            assert_int_equal(same_version(one, other), i == k);
            json_decref(other);
        }
        json_decref(one);
    }
}

static void test_secret_files_and_shell_values_stay_hidden(void **state)
{
    const struct release release = {
        .source = "{\"files\":{\"key\":{\"text\":\"hush\",\"secret\":true},"
                  "\"logo\":{\"base64\":\"hush\"},\".env\":{\"text\":\"A=1\"}},"
                  "\"variables\":{\"TOKEN\":\"hush\"}}"};
    json_t *described = describe(&release, NULL);
    char *text = json_dumps(described, 0);

    (void)state;
    assert_null(strstr(text, "hush"));
    assert_non_null(strstr(text, "TOKEN"));
    assert_non_null(strstr(text, "A=1"));
    assert_int_equal(json_array_size(json_object_get(described, "files")), 3);
    free(text);
    json_decref(described);
}

static void test_edits(void **state)
{
    static char large[APP_SOURCE_BYTES_MAX];
    static const struct {
        const char *path;
        const char *text;
        bool accepted;
        bool keeps_tag;
    } rows[] = {
        {".env", "TAG=1\r\nTAGS=2\n# TAG=3\n", true, true},
        {".env", "", true, true},
        {".env", "TAG=2", true, false},
        {"conf/new.env", "\n export TAG = 1\n", true, false},
        {"run.sh", "TAG=2", true, true},
        {"...", "", true, true},
        {"conf", "", false, true},
        {"", "", false, true},
        {"/etc/passwd", "", false, true},
        {"a/../../b", "", false, true},
        {"a/", "", false, true},
        {"./a", "", false, true},
        {"run.sh", "\xff", false, true},
        {"run.sh", large, false, true},
    };

    (void)state;
    memset(large, 'x', sizeof large - 1);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        json_t *record = json_pack("{s:{s:{s:s},s:{s:s,s:b},s:{s:b}},s:{s:s}}", "files", ".env",
                                   "text", "TAG=1\n", "run.sh", "base64", "AA==", "executable",
                                   true, "conf", "directory", true, "variables", "TAG", "9");
        const json_t *files = json_object_get(record, "files");
        struct fly_error error = {0};
        const bool accepted = app_source_edit(record, rows[i].path, rows[i].text, &error) == FLY_OK;
        const json_t *file = json_object_get(files, rows[i].path);
        if (accepted != rows[i].accepted ||
            json_object_size(json_object_get(record, "variables")) != rows[i].keeps_tag) {
            fail_msg("row %zu: %s", i, error.text);
        }
        if (accepted) {
            assert_string_equal(json_string_value(json_object_get(file, "text")), rows[i].text);
            assert_null(json_object_get(file, "base64"));
            assert_non_null(json_object_get(json_object_get(files, "run.sh"), "executable"));
        }
        json_decref(record);
    }
}

static void test_unused_variables_are_left_out(void **state)
{
    static const struct {
        const char *what;
        const char *text;
        const char *kept;
    } rows[] = {
        {"similar names and comments", "TAGS=1\n# TAG=0\n\nAG=2\nTAG=3", "TAG=3"},
        {"references", "A=1\nB=2\nexport C=$A\nTAG=${C}\nD=$B\n", "A=1\nexport C=$A\nTAG=${C}\n"},
        {"several lines", "KEY=\"a\\\"\nTAG=1\"\nTAG: 'b\nc' # d\r\nE=", "TAG: 'b\nc' # d\r\n"},
        {"Compose's own", "COMPOSE_PROFILES=a\nKEY='open", "COMPOSE_PROFILES=a\n"},
        {"nothing", "", ""},
    };
    json_t *texts = json_pack("{s:s,s:n}", "compose.yaml", "image: a:${TAG}", "large");

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        json_t *kept = app_source_used_variables(rows[i].text, texts);
        if (strcmp(json_string_value(kept), rows[i].kept) != 0) {
            fail_msg("%s: %s", rows[i].what, json_string_value(kept));
        }
        json_decref(kept);
    }
    json_decref(texts);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_source_has_its_own_version),
        cmocka_unit_test(test_secret_files_and_shell_values_stay_hidden),
        cmocka_unit_test(test_edits),
        cmocka_unit_test(test_unused_variables_are_left_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
