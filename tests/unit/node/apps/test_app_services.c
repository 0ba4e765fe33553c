/* Services: what is refused, and what sim_services does not reach. */
#include "node/platform/apps/core/decide/status.h"
#include "node/platform/apps/core/services/verdict_services.h"
#include "tests/unit/node/apps/fixture.h"

static Fly__V1__Service services[2];
static Fly__V1__ServiceDependency dependencies[2];
static Fly__V1__ServiceDependency *pointers[] = {&dependencies[0], &dependencies[1]};

/* Prepares a deploy of two services, of which `web` needs `worker` to be healthy. */
static void prepare_services(void)
{
    prepare(CHANGE(DEPLOY));
    x.release.n_processes = 2;
    for (int i = 0; i < 2; i++) {
        fly__v1__service__init(x.processes[i]->service = &services[i]);
        services[i].app = TEXT("shop");
        services[i].process = x.processes[i]->name;
        services[i].depends_on = &pointers[i];
        fly__v1__service_dependency__init(&dependencies[i]);
        dependencies[i].process = x.processes[1 - i]->name;
        dependencies[i].condition = FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_HEALTHY;
    }
    services[0].n_depends_on = 1;
}

static void test_bad_projects(void **state)
{
    (void)state;
    reset();
    prepare_services();
    services[1].n_depends_on = 1;
    expect("a cycle", FLY_INVALID_ARGUMENT, "form a cycle");
    prepare_services();
    dependencies[0].process = TEXT("db");
    expect("an absent dependency", FLY_INVALID_ARGUMENT, "web depends on db, which is not");
    prepare_services();
    x.worker.service = NULL;
    expect("a mixed release", FLY_INVALID_ARGUMENT, "all processes of a release");
    prepare_services();
    services[1].app = TEXT("blog");
    expect("another app's service", FLY_INVALID_ARGUMENT, "names another app");
    prepare_services();
    give_volume(&x.web);
    give_volume(&x.worker);
    x.web.slice = 1;
    x.worker.slice = 2;
    expect("volumes on two hosts", FLY_FAILED_PRECONDITION, "their volumes are on one and two");
    prepare_services();
    dependencies[0].process = TEXT("db");
    dependencies[0].optional = true;
    expect("an absent optional dependency", FLY_OK, NULL);
    assert_int_equal(x.app->n_slots, 2);
}

static void test_status_names_the_dependency(void **state)
{
    static struct app_status status;

    (void)state;
    reset();
    prepare_services();
    assert_true(submit());
    x.vms[0].state = FLY__V1__VM_STATE__VM_STATE_CREATING;
    app_status_fill(&status, x.app, &x.view);
    assert_string_equal(status.pb.cause, "release 1: web waits for worker to become healthy");
    assert_string_equal(status.processes[0].state, "waiting");
}

static void test_a_crash_loop_does_not_wait_for_dependents(void **state)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;

    (void)state;
    vm.want = FLY__V1__VM_WANT__VM_WANT_RUN;
    vm.state = FLY__V1__VM_STATE__VM_STATE_CREATING;
    for (int declared = 0; declared < 2; declared++) {
        reset();
        prepare_services();
        services[0].n_depends_on = (size_t)declared;
        assert_true(submit());
        Fly__V1__AppProcess **next = x.app->rollout->release->processes;
        vm.restarts = APP_CRASH_LOOP_RESTARTS - 1;
        assert_int_equal(verdict_of_service(x.app, next[1], &vm), SERVICE_PENDING);
        vm.restarts++;
        assert_int_equal(verdict_of_service(x.app, next[1], &vm),
                         declared ? SERVICE_CRASHED : SERVICE_PENDING);
        assert_int_equal(verdict_of_service(x.app, next[0], &vm), SERVICE_PENDING);
    }
}

/* Restarts a replica as a keeper would if its program exited at once. */
static void crash_at(Fly__V1__Vm *vm, int second)
{
    vm->state = FLY__V1__VM_STATE__VM_STATE_CREATING;
    vm->healthy = false;
    vm->restarts = 0;
    while ((2 << vm->restarts) - 1 <= second) {
        vm->restarts++;
    }
}

static void test_a_crash_loop_waits_only_for_services_that_may_be_starting(void **state)
{
    enum { LIMIT_S = 60 };
    static const struct {
        const char *what;
        int healthy_s; /* of the other service; -1: it crashes too */
        bool checked;
        uint32_t http_status; /* 0: it has no web port */
        int fails_s;
    } rows[] = {
        {"the other is healthy", 0, true, 0, 20},
        {"the other is healthy later", 12, true, 0, 36},
        {"the other never gets healthy", LIMIT_S, true, 0, LIMIT_S},
        {"the other has no check", 0, false, 0, LIMIT_S},
        {"the other answers", 0, false, 200, 20},
        {"the other answers that it is starting", 0, false, 503, LIMIT_S},
        {"both crash", -1, false, 0, 20},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        prepare_services();
        services[0].n_depends_on = 0;
        x.web.web = rows[i].http_status != 0;
        x.web.checked = x.worker.checked = rows[i].checked;
        assert_true(submit() && x.view.replica_count == 2);
        x.replicas[0].http_status = rows[i].http_status;
        int second = 0;
        for (; second < LIMIT_S; second++, x.view.boot_ms += 1000) {
            x.vms[0].healthy = second >= rows[i].healthy_s;
            crash_at(&x.vms[rows[i].healthy_s < 0 ? 0 : 1], second);
            crash_at(&x.vms[1], second);
            if (verdict_hopeless(x.app, &x.view, true, &x.timers) != NULL) {
                break;
            }
        }
        if (second != rows[i].fails_s) {
            fail_msg("%s: after %d s", rows[i].what, second);
        }
    }
}

static void test_host_access(void **state)
{
    static uint32_t refusing[] = {1, 2, 3};

    (void)state;
    reset();
    prepare_services();
    x.web.host_bound = x.worker.host_bound = true;
    x.worker.refused_by = refusing;
    x.worker.n_refused_by = 3;
    expect("no host allows it", FLY_FAILED_PRECONDITION, "host access that worker needs");
    assert_int_equal(x.refusal.reason, FLY__V1__REASON__REASON_HOST_ACCESS);
    x.worker.n_refused_by = 2;
    assert_true(submit() && plan());
    assert_string_equal(spread(), "002");
}

static void test_group_goes_where_all_of_it_fits(void **state)
{
    (void)state;
    reset();
    prepare_services();
    give_volume(&x.web);
    give_volume(&x.worker);
    services[0].n_depends_on = 0;
    x.web.count = 2;
    x.up[0].millicores_free = x.up[2].millicores_free = 2 * MILLICORES;
    x.up[1].memory_free_bytes = 3 * GB;
    assert_true(submit());
    assert_string_equal(spread(), "030");
}

static void test_services_stay_together_but_leave_room(void **state)
{
    (void)state;
    for (uint32_t cores = 1; cores <= 4; cores += 3) {
        reset();
        prepare_services();
        give_volume(&x.web);
        x.web.slice = 3;
        x.web.cores = cores;
        assert_true(submit() && plan());
        assert_string_equal(spread(), cores == 1 ? "002" : "101");
    }
}

static void test_deploy_of_one_service_leaves_a_stopped_one(void **state)
{
    static char *web[] = {TEXT("web")};
    static char *worker[] = {TEXT("worker")};

    (void)state;
    reset();
    prepare_services();
    services[0].n_depends_on = 0;
    deploy();
    prepare(CHANGE(STOP));
    x.request.services = worker;
    x.request.n_services = 1;
    assert_true(submit());
    prepare_services();
    x.request.services = web;
    x.request.n_services = 1;
    x.request.recreate = true;
    deploy();
    assert_int_equal(x.app->current->processes[0]->release, 2);
    assert_int_equal(x.app->current->processes[1]->release, 1);
    assert_true(x.app->current->processes[1]->stopped);
    assert_ptr_equal(app_process_stored(x.app, 2, "bb"), x.app->current->processes[1]);
}

static void test_a_destroyed_replica_of_an_exited_web_service_is_replaced(void **state)
{
    (void)state;
    for (int is_web = 0; is_web < 2; is_web++) {
        reset();
        prepare_services();
        x.web.web = is_web;
        services[0].n_depends_on = 0;
        deploy();
        x.vms[0].state = FLY__V1__VM_STATE__VM_STATE_STOPPED;
        (void)plan();
        assert_true(x.app->current->processes[0]->completed);
        x.replicas[0].digest = TEXT("gone");
        (void)plan();
        assert_int_equal(x.app->current->processes[0]->completed, !is_web);
    }
}

static void test_no_restart_during_a_shutdown(void **state)
{
    (void)state;
    reset();
    prepare_services();
    give_volume(&x.web);
    give_volume(&x.worker);
    services[0].n_depends_on = 0;
    deploy();
    x.vms[0].state = FLY__V1__VM_STATE__VM_STATE_FAILED;
    x.vms[0].reason = FLY__V1__VM_REASON__VM_REASON_LOST;
    x.up[x.replicas[0].slice - 1].evacuating = true;
    assert_false(plan());
    x.up[x.replicas[0].slice - 1].evacuating = false;
    assert_true(plan());
    assert_int_equal(x.app->n_restarts, 1);
}

static void test_a_restart_waits_only_for_a_replica_that_may_return(void **state)
{
    enum { STARTING, HEALTHY, CRASHED, AWAY, FATES };

    (void)state;
    for (int fate = 0; fate < FATES; fate++) {
        reset();
        prepare_services();
        x.release.n_processes = 1;
        services[0].n_depends_on = 0;
        x.web.count = 2;
        deploy();
        prepare(CHANGE(RESTART));
        assert_true(submit());
        assert_string_equal(x.app->restarts[1]->after, x.vms[0].id);
        if (fate == AWAY) {
            lose_host(x.replicas[0].slice, 1);
        } else {
            x.vms[0].turn++;
            x.vms[0].state =
                fate == HEALTHY ? x.vms[0].state : FLY__V1__VM_STATE__VM_STATE_CREATING;
            x.vms[0].restarts = fate == CRASHED;
        }
        (void)plan();
        const bool waits = x.app->n_restarts == 2 && x.app->restarts[1]->after[0] != '\0';
        assert_int_equal(waits, fate == STARTING);
    }
}

static void test_stop_order_needs_reachable_nodes(void **state)
{
    (void)state;
    reset();
    prepare_services();
    assert_true(submit() && plan());
    for (int i = 0; i < 3; i++, x.view.boot_ms += APP_OBSERVE_MS) {
        (void)plan();
    }
    assert_null(x.app->rollout);
    prepare(CHANGE(STOP));
    assert_true(submit());
    assert_int_equal(x.app->stop_depth, 1);
    lose_host(x.replicas[1].slice, 1); /* that of `web` */
    (void)plan();
    assert_int_equal(x.app->stop_depth, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_bad_projects),
        cmocka_unit_test(test_status_names_the_dependency),
        cmocka_unit_test(test_a_crash_loop_does_not_wait_for_dependents),
        cmocka_unit_test(test_a_crash_loop_waits_only_for_services_that_may_be_starting),
        cmocka_unit_test(test_host_access),
        cmocka_unit_test(test_a_restart_waits_only_for_a_replica_that_may_return),
        cmocka_unit_test(test_stop_order_needs_reachable_nodes),
        cmocka_unit_test(test_a_destroyed_replica_of_an_exited_web_service_is_replaced),
        cmocka_unit_test(test_no_restart_during_a_shutdown),
        cmocka_unit_test(test_group_goes_where_all_of_it_fits),
        cmocka_unit_test(test_services_stay_together_but_leave_room),
        cmocka_unit_test(test_deploy_of_one_service_leaves_a_stopped_one),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
