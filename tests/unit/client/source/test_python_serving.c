/* test_python_serving - which apps get the defaults for Python servers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/source/detect/detect.h"
#include "client/source/detect/python_serving.h"

static void test_only_a_new_apps_detected_server_gets_threads(void **state)
{
    static const struct {
        bool is_new;
        bool is_detected;
        const char *threads;
    } rows[] = {
        {true, true, "(threads=32,"}, {false, true, "(threads=1,"}, {true, false, "(threads=1,"}};
    static struct app app;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        app_init(&app);
        app.kind = APP_PROGRAM;
        app.is_new = rows[i].is_new;
        app.starts_flask = rows[i].is_detected;
        memcpy(app.start, "gunicorn app:app", sizeof "gunicorn app:app");
        python_prepare_server(&app, "/nonexistent");
        assert_non_null(strstr(app.serving, rows[i].threads));
        assert_non_null(strstr(app.serving, "$FLY_PROXY"));
        app_fini(&app);
    }
}

/* Both texts are in the digests of live apps. */
static void test_collectstatic_keeps_its_place_and_its_text(void **state)
{
    static const char *const endings[] = {
        "echo 'warning: collectstatic failed, so static files may be missing' >&2; }" STEP_END
        " && " STEP_BEGIN "later" STEP_END,
        "echo 'collectstatic failed; replicas will retry it with the secrets' >&2; }" STEP_END
        " && " STEP_BEGIN "later" STEP_END};
    static struct app app;

    (void)state;
    for (size_t is_new = 0; is_new < 2; is_new++) {
        app_init(&app);
        python_add_collectstatic(&app);
        detect_add_build(&app, "later");
        app.is_new = is_new;
        python_write_collectstatic(&app);
        assert_non_null(strstr(app.build_npm, endings[is_new]));
        app_fini(&app);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_new_apps_detected_server_gets_threads),
        cmocka_unit_test(test_collectstatic_keeps_its_place_and_its_text)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
