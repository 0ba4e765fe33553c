/* An app's problem gets its rank and its action from fields, although its sentences are nonsense.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/apps/app_findings.h"
#include "client/command/doctor/doctor_report.h"

#define KIND(name) FLY__V1__APP_PROBLEM_KIND__APP_PROBLEM_##name

static void collect(void *user, const struct finding *finding, const Fly__V1__AppProblem *judged)
{
    (void)judged;
    doctor_add(user, finding);
}

static void expect_text(const json_t *object, const char *name, const char *text)
{
    assert_string_equal(json_string_value(json_object_get(object, name)), text);
}

static void test_ranks_and_actions(void **state)
{
    static const struct {
        Fly__V1__AppProblemKind kind;
        bool alerts;
        size_t rank;
        const char *code, *action, *target;
    } rows[] = {
        {KIND(REQUESTS), true, 0, "app_fails_requests", "view_logs", "notes"},
        {KIND(REPLICAS), true, 0, "app_down", "view_app", "notes"},
        {KIND(DATABASE), false, 0, "database_unavailable", "view_app", "db"},
        {KIND(REPLICAS), false, 1, "app_degraded", "view_app", "notes"},
        {KIND(MACHINE), false, 2, "app_misplaced", "view_settings", "notes"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
        Fly__V1__App app = FLY__V1__APP__INIT;
        Fly__V1__AppHealth health = FLY__V1__APP_HEALTH__INIT;
        Fly__V1__AppProblem problem = FLY__V1__APP_PROBLEM__INIT;
        Fly__V1__AppProblem *problems = &problem;
        struct doctor d = {.alerts = json_array()};
        problem.kind = rows[i].kind;
        problem.alerts = rows[i].alerts;
        problem.text = problem.fix = "blorp";
        problem.database = rows[i].kind == KIND(DATABASE) ? "db" : "";
        health.problems = &problems;
        health.n_problems = 1;
        app.name = "notes";
        status.app = &app;
        status.health = &health;
        doctor_pass(&d, "clocks", "zug");
        doctor_put(&d, FINDING_BACKUP_MISSING, "data", "zug", "zug");
        doctor_put(&d, FINDING_NODE_DOWN, "beta", "zug", "zug");
        app_findings(&status, NULL, collect, &d);
        doctor_alert(&d, "key");
        json_t *all = doctor_json(&d, 3);
        const json_t *found = json_array_get(all, rows[i].rank);
        expect_text(found, "code", rows[i].code);
        expect_text(json_object_get(found, "subject"), "name", "notes");
        expect_text(json_object_get(found, "action"), "kind", rows[i].action);
        expect_text(json_object_get(found, "action"), "target", rows[i].target);
        expect_text(json_array_get(d.alerts, 0), "summary", d.findings[rows[i].rank].summary);
        expect_text(json_array_get(all, 3), "code", "check_incomplete");
        json_decref(all);
        doctor_fini(&d);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_ranks_and_actions)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
