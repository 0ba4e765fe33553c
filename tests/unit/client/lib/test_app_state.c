/* What `flyrpc apps` and `flyrpc doctor` say about an app, with a record and without one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "client/apps/app_findings.h"
#include "client/lib/app_groups.h"
#include "client/lib/app_output/app_state.h"
#include "client/lib/app_output/shape_app.h"
#include "proto/base/check.h"

enum { FINDINGS_SIZE = 2048 };

static void test_a_lost_host_hides_the_last_state(void **state)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    (void)state;
    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    vm.healthy = true;
    const unsigned healthy = 1U << app_state_of_replica(&vm);
    vm.reason = FLY__V1__VM_REASON__VM_REASON_HOST;
    const unsigned lost = 1U << app_state_of_replica(&vm);
    assert_string_equal(app_state_name(healthy, false), "running");
    assert_string_equal(app_state_name(healthy | lost, false), "degraded");
    assert_string_equal(app_state_name(lost, true), "unknown");
    assert_string_equal(app_state_name(lost | 1U << REPLICA_FAILED, false), "unknown");
}

static void add_vm(struct app_groups *groups, char *name, char *owner, char *labels,
                   Fly__V1__VmState state)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    vm.id = "0123456789ab";
    vm.name = name;
    vm.subject = owner;
    vm.labels = labels;
    vm.state = state;
    vm.healthy = state == FLY__V1__VM_STATE__VM_STATE_STARTED;
    vm.want = state == FLY__V1__VM_STATE__VM_STATE_STOPPED ? FLY__V1__VM_WANT__VM_WANT_STOP
                                                           : FLY__V1__VM_WANT__VM_WANT_RUN;
    vm.exit_code = state == FLY__V1__VM_STATE__VM_STATE_FAILED ? 3 : 0;
    app_groups_add(groups, &vm);
}

static void expect_json(const Fly__V1__AppStatus *status, const char *fields)
{
    json_t *expected = json_loads(fields, 0, NULL);
    json_t *object = shape_app_status(status);
    const char *key = NULL;
    json_t *value = NULL;

    assert_non_null(expected);
    json_object_foreach(expected, key, value)
    {
        if (!json_equal(value, json_object_get(object, key))) {
            fail_msg("%s differs in %s", key, json_dumps(object, 0));
        }
    }
    json_decref(expected);
    json_decref(object);
}

static void test_vms_are_grouped_by_name_and_owner(void **state)
{
    struct app_groups groups = {0};

    (void)state;
    add_vm(&groups, "shop", "bob", "release=1-aa", FLY__V1__VM_STATE__VM_STATE_STOPPED);
    add_vm(&groups, "shop", "ada", "release=4-aa", FLY__V1__VM_STATE__VM_STATE_FAILED);
    add_vm(&groups, "api", "ada", "release=1-aa", FLY__V1__VM_STATE__VM_STATE_STARTED);
    add_vm(&groups, "shop", "ada", "db,release=4-aa", FLY__V1__VM_STATE__VM_STATE_STARTED);
    add_vm(&groups, "api", "ada", "release=2-bb", FLY__V1__VM_STATE__VM_STATE_CREATING);
    add_vm(&groups, "gone", "ada", "release=1-aa", FLY__V1__VM_STATE__VM_STATE_DESTROYED);
    add_vm(&groups, "plain", "ada", "prerelease=1-aa", FLY__V1__VM_STATE__VM_STATE_STARTED);
    app_groups_finish(&groups);
    assert_int_equal(groups.count, 3);
    expect_json(app_groups_at(&groups, 0), "{\"name\": \"api\", \"release\": 2, \"copies\": 2, "
                                           "\"well\": 0, \"state\": \"updating\", \"url\": null}");
    expect_json(app_groups_at(&groups, 1),
                "{\"owner\": \"ada\", \"desired\": 2, \"healthy\": 1, \"state\": \"degraded\", "
                "\"cause\": \"replica 0123456789ab: failed: exit code 3\"}");
    expect_json(app_groups_at(&groups, 2),
                "{\"owner\": \"bob\", \"desired\": 0, \"state\": \"stopped\", \"cause\": null}");
    app_groups_fini(&groups);
}

static void collect(void *user, const struct finding *finding, const Fly__V1__AppProblem *judged)
{
    char *text = user;
    const size_t used = strlen(text);

    (void)judged;
    (void)snprintf(text + used, FINDINGS_SIZE - used, "%s (%s)\n", finding->summary, finding->fix);
}

static void test_doctor_reports_problems_and_nothing_else(void **state)
{
    static const struct {
        const char *what;
        char *state;
        uint32_t desired;
        uint32_t healthy;
        uint64_t superseded_at; /* the record's revision is 5 */
        char *follow_failure;
        const char *finding; /* NULL: none */
    } rows[] = {
        {"healthy", "running", 2, 2, 0, "", NULL},
        {"stopped", "stopped", 0, 0, 0, "", NULL},
        {"a rollout", "updating", 2, 0, 0, "", NULL},
        {"degraded", "degraded", 2, 1, 0, "", "shop has 1 of 2 replicas healthy: the cause"},
        {"no host accepts it", "starting", 1, 0, 0, "", "shop has 0 of 1 replicas healthy"},
        {"a superseded change", "running", 1, 1, 5, "", "partition: scaled to 3"},
        {"a user changed the app since", "running", 1, 1, 4, "", NULL},
        {"a commit failed", "running", 1, 1, 0, "it crashed", "not deployed: it crashed"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
        Fly__V1__App app = FLY__V1__APP__INIT;
        Fly__V1__AppFollow follow = FLY__V1__APP_FOLLOW__INIT;
        Fly__V1__AppEvent lost = FLY__V1__APP_EVENT__INIT;
        Fly__V1__AppEvent *superseded = &lost;
        char text[FINDINGS_SIZE] = "";
        lost.revision = rows[i].superseded_at;
        lost.text = "scaled to 3";
        follow.failure = rows[i].follow_failure;
        app.name = "shop";
        app.revision = 5;
        app.follow = &follow;
        app.superseded = &superseded;
        app.n_superseded = rows[i].superseded_at != 0;
        status.app = &app;
        status.state = rows[i].state;
        status.desired = rows[i].desired;
        status.healthy = rows[i].healthy;
        status.cause = "the cause";
        app_findings(&status, NULL, collect, text);
        app_branch_findings(status.app, collect, text);
        if (rows[i].finding != NULL ? strstr(text, rows[i].finding) == NULL : text[0] != '\0') {
            fail_msg("%s: doctor says '%s'", rows[i].what, text);
        }
    }
}

static void test_doctor_reports_the_full_disk_of_a_healthy_replica(void **state)
{
    Fly__V1__AppStatus status = FLY__V1__APP_STATUS__INIT;
    Fly__V1__App app = FLY__V1__APP__INIT;
    Fly__V1__AppReplica replica = FLY__V1__APP_REPLICA__INIT;
    Fly__V1__AppReplica *replicas = &replica;
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    char text[FINDINGS_SIZE] = "";

    (void)state;
    vm.id = "krvnwd50h8q9";
    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    vm.healthy = true;
    replica.vm = &vm;
    app.name = "shop";
    status.app = &app;
    status.replicas = &replicas;
    status.n_replicas = status.desired = status.healthy = 1;
    app_findings(&status, NULL, collect, text);
    assert_string_equal(text, "");
    vm.reason = FLY__V1__VM_REASON__VM_REASON_DISK;
    app_findings(&status, NULL, collect, text);
    assert_non_null(strstr(text, "replica krvnwd50h8q9 of shop: the disk is full"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lost_host_hides_the_last_state),
        cmocka_unit_test(test_vms_are_grouped_by_name_and_owner),
        cmocka_unit_test(test_doctor_reports_problems_and_nothing_else),
        cmocka_unit_test(test_doctor_reports_the_full_disk_of_a_healthy_replica),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
