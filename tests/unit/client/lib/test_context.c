/* context: where a person signed in is used when nothing stronger names an edge, and only there. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "client/lib/config/context.h"

static char folder[] = "/tmp/fly-context.XXXXXX";

static int begin(void **state)
{
    (void)state;
    (void)unsetenv("FLYRPC_ADDR");
    (void)unsetenv("FLYRPC_EDGE");
    (void)unsetenv("FLYRPC_TOKEN");
    (void)unsetenv("FLYRPC_CA");
    (void)unsetenv("FLYRPC_CONTEXT");
    return mkdtemp(folder) != NULL && setenv("XDG_CONFIG_HOME", folder, 1) == 0 ? 0 : -1;
}

static int end(void **state)
{
    static const char *const left[] = {"flylight/contexts", "flylight"};
    char path[256];

    (void)state;
    for (size_t i = 0; i < sizeof left / sizeof left[0]; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", folder, left[i]);
        (void)rmdir(path);
    }
    return rmdir(folder); /* a file that was left behind is a failure */
}

static void write_one(const char *name, const char *addr, const char *token)
{
    struct settings settings = {0};
    struct fly_error error;

    (void)snprintf(settings.addr, sizeof settings.addr, "%s", addr);
    (void)snprintf(settings.token, sizeof settings.token, "%s", token);
    assert_int_equal(context_write(name, &settings, "pem", &error), FLY_OK);
}

static void test_precedence(void **state)
{
    static const struct settings none;
    struct settings flags = {0};
    struct settings out;
    struct fly_error error;

    (void)state;
    write_one("home", "home:1", "of-home");
    write_one("work", "work:1", "of-work");
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, SETTINGS_ADDR_DEFAULT);
    assert_int_equal(context_use("home", &error), FLY_OK);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "home:1");
    assert_string_equal(out.token, "of-home");
    assert_string_equal(out.context, "home");
    assert_non_null(strstr(out.ca, "/contexts/home.pem"));

    assert_int_equal(setenv("FLYRPC_CONTEXT", "work", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.token, "of-work");

    /* another token for the same cluster */
    assert_int_equal(setenv("FLYRPC_TOKEN", "other", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "work:1");
    assert_string_equal(out.token, "other");
    assert_string_equal(out.context, "");
    assert_int_equal(unsetenv("FLYRPC_TOKEN"), 0);

    /* another edge is sent none of it */
    assert_int_equal(setenv("FLYRPC_EDGE", "elsewhere:1", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_OK);
    assert_string_equal(out.addr, "elsewhere:1");
    assert_string_equal(out.token, "");
    assert_string_equal(out.ca, "");
    assert_int_equal(unsetenv("FLYRPC_EDGE"), 0);
    assert_true(settings_add_addr(&flags, "elsewhere:2"));
    assert_int_equal(settings_resolve(&flags, &out, &error), FLY_OK);
    assert_string_equal(out.token, "");

    assert_int_equal(setenv("FLYRPC_CONTEXT", "gone", 1), 0);
    assert_int_equal(settings_resolve(&none, &out, &error), FLY_NOT_FOUND);
    assert_non_null(strstr(error.text, "flyrpc context list"));
    assert_int_equal(unsetenv("FLYRPC_CONTEXT"), 0);
}

static void test_files(void **state)
{
    static char names[CONTEXTS_MAX][CONTEXT_NAME_SIZE];
    struct settings settings = {0};
    struct fly_error error;
    struct stat info;
    char path[SETTINGS_PATH_SIZE];
    char current[CONTEXT_NAME_SIZE];

    (void)state;
    assert_int_equal(context_names(names), 2);
    assert_string_equal(names[0], "home");
    assert_string_equal(names[1], "work");
    assert_true(context_path("contexts/home.json", path));
    assert_int_equal(stat(path, &info), 0);
    assert_int_equal(info.st_mode & 0777, 0600);
    /* whoever else can read it has the token */
    assert_int_equal(chmod(path, 0644), 0);
    assert_int_equal(context_read("home", &settings, &error), FLY_FAILED_PRECONDITION);

    assert_int_equal(context_write("../up", &settings, NULL, &error), FLY_INVALID_ARGUMENT);
    assert_int_equal(context_read("../contexts/work", &settings, &error), FLY_NOT_FOUND);
    assert_int_equal(context_use("gone", &error), FLY_NOT_FOUND);
    context_current(current);
    assert_string_equal(current, "home");
    assert_int_equal(context_remove("home", &error), FLY_OK);
    assert_int_equal(context_remove("home", &error), FLY_OK);
    context_current(current);
    assert_string_equal(current, "");
    assert_int_equal(context_remove("work", &error), FLY_OK);
    assert_int_equal(context_names(names), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_precedence),
        cmocka_unit_test(test_files),
    };
    return cmocka_run_group_tests(tests, begin, end);
}
