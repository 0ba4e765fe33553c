/* redeploy: which sources are the same, and which options a release without a record had. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/deploy/kept/origin.h"
#include "client/deploy/kept/persistent.h"
#include "client/deploy/kept/record.h"
#include "proto/base/check.h"

static void test_origins(void **state)
{
    static const struct {
        void (*make)(const char *text, char *out);
        const char *a;
        const char *b;
        bool same;
    } rows[] = {
        {origin_of_repository, "https://u:pw@h.example/a/shop/", "git@h.example:a/shop.git", true},
        {origin_of_repository, "https://h.example/a/shop", "https://h.example/b/shop", false},
        {origin_of_image, "postgres:16", "postgres@sha256:00", true},
        {origin_of_image, "h.example:5000/a/web:1", "h.example:5000/b/web:1", false},
        {origin_of_path, "/srv/\xfe/dist", "/srv/\xff/dist", false},
    };
    char a[ORIGIN_SIZE];
    char b[ORIGIN_SIZE];
    char path[2 * ORIGIN_SIZE] = "";

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        rows[i].make(rows[i].a, a);
        rows[i].make(rows[i].b, b);
        assert_int_equal(strcmp(a, b) == 0, rows[i].same);
    }
    memset(path, 'x', sizeof path - 1);
    origin_of_path(path, a);
    origin_of_path(path + 1, b);
    assert_string_not_equal(a, b);
}

static void test_inferred_options(void **state)
{
    static const struct {
        const char *start;
        uint32_t port;
        char *health;
        const char *options;
    } rows[] = {
        {"node web.js", 8080, "any", "{}"},
        {"serve $PORT", 8080, "any", "{}"}, /* a command line would have quoted it */
        {"node web.js", 8080, "", "{\"port\":\"8080\"}"},
        {"node web.js", 8080, "/up", "{\"health\":\"/up\"}"},
        {"node web.js", 81, "any", "{\"health\":\"any\",\"port\":\"81\"}"},
        {"sh -c 'a; b'\\''c' ''", 0, "", "{\"command\":[\"sh\",\"-c\",\"a; b'c\",\"\"]}"},
    };
    static const struct app detected = {.start = "node web.js"};
    static struct app old;
    static char script[APP_SCRIPT_SIZE];
    char *words[] = {"sh", "-c", script};
    Fly__V1__Workload workload = FLY__V1__WORKLOAD__INIT;

    (void)state;
    workload.command = words;
    workload.n_command = 3;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_true(fly_copy_string(old.start, sizeof old.start, rows[i].start));
        app_script(&old, false, script);
        workload.port = rows[i].port;
        workload.health = rows[i].health;
        json_t *options = record_infer(&workload, &detected);
        char *text = json_dumps(options, JSON_COMPACT | JSON_SORT_KEYS);
        assert_string_equal(text, rows[i].options);
        free(text);
        json_decref(options);
    }
}

static void set(struct variables *v, char *name, char *value, bool secret)
{
    Fly__V1__Variable variable = FLY__V1__VARIABLE__INIT;

    variable.name = name;
    variable.value = value;
    variable.secret = secret;
    persistent_set(v, &variable);
}

static void test_persistent_variables(void **state)
{
    static struct variables before;
    static struct variables now;
    static char given[] = "GIVEN=new";
    struct fly_error error = {0};

    (void)state;
    set(&before, "LOG", "debug", false);
    set(&before, "LOG_FILE", "a", false);
    set(&before, "GIVEN", "old", false);
    set(&before, "KEY", "open", false);
    set(&before, "KEY", "hidden", true);
    assert_true(persistent_unset(&before, "LOG"));
    assert_false(persistent_unset(&before, "LOG"));
    assert_true(variables_take_image(&before, "LOG=once", &error));
    assert_false(persistent_has(&before, "LOG"));
    assert_false(persistent_has(&before, "KEY"));

    variables_take(&now, given);
    assert_true(variables_take_image(&now, "LOG_FILE=from a file", &error));
    persistent_keep(&now, &before);
    assert_null(variables_get(&now, "LOG"));
    assert_string_equal(variables_get(&now, "LOG_FILE")->value, "a");
    assert_string_equal(variables_get(&now, "GIVEN")->value, "new");
    assert_true(persistent_has(&now, "GIVEN"));
    assert_true(variables_get(&now, "KEY")->secret);

    persistent_clear(&before);
    assert_int_equal(before.count, 1);
    assert_string_equal(before.list[0]->name, "LOG");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_origins),
        cmocka_unit_test(test_persistent_variables),
        cmocka_unit_test(test_inferred_options),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
