/* The value and the source of each setting, also of a release that an older client made. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/lib/app_settings.h"
#include "client/lib/release/effective.h"
#include "node/platform/runtime/keeper/base/vm.h"
#include "node/platform/runtime/keeper/health.h"
#include "proto/base/check.h"

/* The row of a process with two replicas and a stop timeout of 90 s; NULL: there is none. */
static json_t *row_of(const char *record_text, const char *name)
{
    Fly__V1__AppRelease release = FLY__V1__APP_RELEASE__INIT;
    Fly__V1__AppProcess process = FLY__V1__APP_PROCESS__INIT;
    Fly__V1__AppProcess *processes[] = {&process};
    Fly__V1__Workload workload = FLY__V1__WORKLOAD__INIT;
    json_t *record = json_loads(record_text, 0, NULL);
    json_t *found = NULL;
    char web[] = "web";

    process.name = web;
    process.count = 2;
    release.processes = processes;
    release.n_processes = 1;
    workload.stop_timeout_ms = 90000;
    json_t *rows = effective_settings(
        &(struct effective_input){&release, &process, &workload, record,
                                  json_object_get(record, "options"), "", "", NULL, NULL, false});
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        if (strcmp(json_string_value(json_object_get(row, "name")), name) == 0) {
            found = json_incref(row);
        }
    }
    json_decref(rows);
    json_decref(record);
    return found;
}

static void test_sources(void **state)
{
    static const struct {
        const char *record, *name, *value, *source;
    } cases[] = {
        {"{}", "stop-timeout", "90s", "file"},
        {"{\"options\":{\"stop-timeout\":\"90\"}}", "stop-timeout", "90s", "option"},
        {"", "stop-timeout", "90s", NULL},
        {"{}", "stop-signal", "SIGTERM", "default"},
        {"{}", "count", "2", NULL},
        {"{\"stated\":{\"sizes\":{\"web\":{\"count\":2}}}}", "count", "2", "file"},
        {"{\"stated\":{\"sizes\":{\"web\":{\"count\":3}}}}", "count", "2", "option"},
        {"{}", "build-target", "unknown", NULL},
        {"{\"stated\":{\"app\":{\"build-target\":\"slim\"}}}", "build-target", "slim", "file"},
        {"{\"options\":{\"build-target\":null}}", "build-target", NULL, "option"},
        {"{\"file_min_uptime\":\"9s\"}", "min-uptime", "9s", "file"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        json_t *row = row_of(cases[i].record, cases[i].name);
        json_t *wanted = json_pack("{s:s,s:s?,s:s?}", "name", cases[i].name, "value",
                                   cases[i].value, "source", cases[i].source);
        if (!json_equal(row, wanted)) {
            fail_msg("case %zu: %s", i, json_dumps(row, 0));
        }
        json_decref(wanted);
        json_decref(row);
    }
}

static void test_each_kept_option_has_a_value(void **state)
{
    (void)state;
    for (size_t i = 0; i < app_setting_count; i++) {
        const char *name = app_settings[i].name;
        json_t *row = row_of("{}", name);
        if (row == NULL && (app_settings[i].kept == SETTING_KEPT_AS_OPTION ||
                            app_settings[i].kept == SETTING_KEPT_BY_APP)) {
            fail_msg("%s has no value", name);
        }
        json_decref(row);
    }
}

static void test_the_defaults_are_those_that_apply(void **state)
{
    (void)state;
    assert_int_equal(EFFECTIVE_STOP_TIMEOUT_MS, VM_STOP_TIMEOUT_MS);
    assert_int_equal(EFFECTIVE_CHECK_INTERVAL_MS, HEALTH_EVERY_MS);
    assert_int_equal(EFFECTIVE_CHECK_TIMEOUT_MS, DIAL_LIMIT_MS);
    assert_int_equal(EFFECTIVE_COMMAND_TIMEOUT_MS, HEALTH_COMMAND_TIMEOUT_MS);
    assert_int_equal(EFFECTIVE_CHECK_RETRIES, HEALTH_RETRIES);
    assert_int_equal(EFFECTIVE_RESTART_MS, HEALTH_RESTART_AFTER_MS);
    assert_int_equal(EFFECTIVE_RESTART_STATEFUL_MS, HEALTH_RESTART_STATEFUL_MS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sources),
        cmocka_unit_test(test_each_kept_option_has_a_value),
        cmocka_unit_test(test_the_defaults_are_those_that_apply),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
