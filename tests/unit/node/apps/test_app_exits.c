/* Which services are one-offs, and which make their app unhealthy when they exit or stop. */
#include "node/platform/apps/core/health/observe.h"
#include "tests/unit/node/apps/health_fixture.h"

static void test_a_worker_that_exits_with_0(void **state)
{
    static const struct {
        const char *what;
        bool service;
        bool ran_long;
        bool publishes;
        bool one_off;
        bool awaited;
        bool reported;
    } rows[] = {
        {"a process of a Procfile", .reported = true},
        {"a migration that declares nothing", .service = true},
        {"a worker", .service = true, .ran_long = true, .reported = true},
        {"a server", .service = true, .publishes = true, .reported = true},
        {"a long job with restart: no", .service = true, .ran_long = true, .one_off = true},
        {"a long job that web awaits", .service = true, .ran_long = true, .awaited = true},
    };
    static Fly__V1__Service services[2];
    Fly__V1__ServiceDependency job = FLY__V1__SERVICE_DEPENDENCY__INIT;
    Fly__V1__ServiceDependency *jobs[] = {&job};
    Fly__V1__PublishedPort port = FLY__V1__PUBLISHED_PORT__INIT;
    Fly__V1__PublishedPort *ports[] = {&port};

    (void)state;
    job.process = TEXT("worker");
    job.condition = FLY__V1__SERVICE_CONDITION__SERVICE_CONDITION_COMPLETED;
    port.port = port.target = 25;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        x.release.n_processes = 2;
        for (size_t k = 0; k < 2 && rows[i].service; k++) {
            fly__v1__service__init(x.processes[k]->service = &services[k]);
            services[k].app = TEXT("shop");
            services[k].process = x.processes[k]->name;
        }
        x.worker.one_off = rows[i].one_off;
        x.worker.publish = ports;
        x.worker.n_publish = rows[i].publishes;
        deploy();
        if (rows[i].awaited) { /* only now, or web would have no replica yet */
            begin_draft();
            services[0].depends_on = jobs;
            services[0].n_depends_on = 1;
            x.draft.app.current->processes[0]->service = &services[0];
            commit();
            run_slots();
        }
        const size_t worker = strcmp(x.replicas[0].digest, x.worker.digest) != 0;
        for (int rebooted = 0; rebooted < 2; rebooted++) { /* then only the record remembers */
            x.vms[worker].state = STATE(STOPPED);
            x.replicas[worker].ran_long = rows[i].ran_long && !rebooted;
            expect_health(rows[i].what, rows[i].reported ? "degraded" : "running",
                          rows[i].reported ? "down" : "healthy",
                          rows[i].reported ? "exited with code 0" : NULL, true);
            (void)plan();
        }
    }
}

static void test_a_long_run(void **state)
{
    Fly__V1__Vm vm = FLY__V1__VM__INIT;
    Fly__V1__AppReplica replica = FLY__V1__APP_REPLICA__INIT;

    (void)state;
    for (int64_t ran_ms = RUNS_LONG_MS - 1; ran_ms <= RUNS_LONG_MS; ran_ms++) {
        struct restart_log log = {.seen = false};
        vm.state = STATE(STARTED);
        vm.healthy = true;
        restart_log_note(&log, &vm, true, 1);
        vm.state = STATE(STOPPED);
        restart_log_note(&log, &vm, true, 1 + ran_ms);
        restart_log_report(&log, 10 * ran_ms, &replica);
        assert_int_equal(replica.ran_long, ran_ms == RUNS_LONG_MS);
    }
}

static void test_services_that_exit_or_are_stopped(void **state)
{
    static Fly__V1__Service services[2];

    (void)state;
    reset();
    x.release.n_processes = 2;
    for (size_t i = 0; i < 2; i++) {
        fly__v1__service__init(x.processes[i]->service = &services[i]);
        services[i].app = TEXT("shop");
        services[i].process = x.processes[i]->name;
    }
    deploy();
    const size_t web = strcmp(x.replicas[0].digest, x.web.digest) != 0;
    x.app->current->processes[1]->stopped = true;
    expect_health("a stopped service", "running", "warning", "worker is stopped", false);
    x.app->current->processes[1]->stopped = false;
    x.vms[1 - web].state = STATE(STOPPED);
    expect_health("a one-shot service", "running", "healthy", NULL, false);
    x.vms[web].state = STATE(STOPPED);
    x.app->current->processes[0]->completed = true;
    expect_health("the web service", "failed", "down", "exited with code 0", true);
    x.app->stopped = true;
    expect_health("a stopped app", "stopped", "idle", NULL, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_worker_that_exits_with_0),
        cmocka_unit_test(test_a_long_run),
        cmocka_unit_test(test_services_that_exit_or_are_stopped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
