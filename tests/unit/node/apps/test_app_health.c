/* The health of an app: time limits, what edges and hosts observe, and restart loops. */
#include "node/platform/apps/core/health/flaps.h"
#include "node/platform/apps/core/health/requests.h"
#include "tests/unit/node/apps/health_fixture.h"

static void set_wait(size_t replica, const char *process, uint32_t waited_ms)
{
    static Fly__V1__AppWait wait;
    static Fly__V1__AppWait *waits[] = {&wait};
    Fly__V1__AppReport *report = &x.reports[x.replicas[replica].slice - 1];

    fly__v1__app_wait__init(&wait);
    wait.process = TEXT(process);
    wait.waited_ms = waited_ms;
    report->waits = waits;
    report->n_waits = 1;
}

static void test_every_start_has_a_time_limit(void **state)
{
    static const struct {
        const char *what;
        bool web;
        uint32_t count;
        uint32_t start_period_ms;
        uint32_t waited_ms;
        const char *state;
        const char *level;
        const char *text;
    } rows[] = {
        {"a short outage", true, 1, 0, 39999, "starting", "pending", NULL},
        {"a long outage", true, 1, 0, 40000, "unhealthy", "down", "down for more than 40 s"},
        {"visitors know no start period", true, 1, 300000, 40000, "unhealthy", "down", "40 s"},
        {"another replica serves", true, 2, 0, 59999, "degraded", "pending", NULL},
        {"a long shortage", true, 2, 0, 60000, "degraded", "degraded", "lacked a replica"},
        {"a worker's start period", false, 1, 30000, 89999, "starting", "pending", NULL},
        {"a stuck worker", false, 1, 30000, 90000, "unhealthy", "down", "more than 90 s"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        reset();
        x.web.web = rows[i].web;
        x.web.count = rows[i].count;
        x.web.start_period_ms = rows[i].start_period_ms;
        deploy();
        expect_health(rows[i].what, "running", "healthy", NULL, false);
        x.vms[0].state = STATE(CREATING);
        set_wait(0, "web", rows[i].waited_ms);
        expect_health(rows[i].what, rows[i].state, rows[i].level, rows[i].text, rows[i].count == 1);
    }
}

static void test_an_outage_outlasts_the_return_of_its_host(void **state)
{
    Fly__V1__AppHostReturn seen = FLY__V1__APP_HOST_RETURN__INIT;
    Fly__V1__AppHostReturn *returns[] = {&seen};
    Fly__V1__AppReport witness = FLY__V1__APP_REPORT__INIT;
    const Fly__V1__AppReport *reports[] = {&witness};

    (void)state;
    reset();
    deploy();
    witness.returns = returns;
    witness.n_returns = 1;
    x.view.reports = reports;
    x.view.report_count = 1;
    x.vms[0].state = STATE(CREATING);
    seen.slice = x.replicas[0].slice;
    seen.absence_ms = 80000;
    seen.back_ms = 5000;
    set_wait(0, "web", 4000);
    expect_health("since the return", "unhealthy", "down", "down for more than 40 s", true);
    set_wait(0, "web", 20000);
    expect_health("the witness was cut off", "starting", "pending", NULL, false);
    seen.back_ms = 50000;
    expect_health("a later restart", "starting", "pending", NULL, false);
}

static void test_a_restart_after_failed_checks_continues_the_outage(void **state)
{
    struct restart_log log = {.seen = false};

    (void)state;
    reset();
    deploy();
    x.vms[0].healthy = false;
    restart_log_note(&log, &x.vms[0], true, 1000);
    x.vms[0].state = STATE(CREATING);
    x.vms[0].restarts = 1;
    restart_log_note(&log, &x.vms[0], true, 2000);
    restart_log_report(&log, 2000, &x.replicas[0]);
    for (uint32_t ms = APP_FAILING_LIMIT_MS - 1; ms <= APP_FAILING_LIMIT_MS; ms++) {
        set_wait(0, "web", ms);
        expect_health("it starts again", "unhealthy", "down", "1 restart", true);
        assert_int_equal(status.pb.health->problems[0]->overdue, ms == APP_FAILING_LIMIT_MS);
    }
    x.vms[0].state = STATE(STARTED);
    x.vms[0].healthy = true;
    restart_log_note(&log, &x.vms[0], true, 3000);
    x.vms[0].state = STATE(CREATING);
    x.vms[0].restarts = 2;
    restart_log_note(&log, &x.vms[0], true, 4000);
    restart_log_report(&log, 4000, &x.replicas[0]);
    expect_health("a later crash", "starting", "pending", NULL, false);
}

static void test_a_replica_that_waits_for_its_lease_says_so(void **state)
{
    (void)state;
    reset();
    deploy();
    x.vms[0].state = STATE(CREATING);
    x.vms[0].reason = REASON(VOLUME_LEASE);
    x.vms[0].restarts = 1;
    set_wait(0, "web", 40000);
    expect_health("no lease", "unhealthy", "down", "may write to its volume", true);
    lose_host(x.replicas[0].slice, 1000);
    expect_health("no host", "unknown", "unknown", "unreachable", true);
}

static void test_a_read_only_volume_degrades_a_healthy_app(void **state)
{
    (void)state;
    reset();
    deploy();
    x.vms[0].reason = REASON(VOLUME_READ_ONLY);
    expect_health("read-only", "degraded", "degraded", "is read-only after a write error", true);
}

static void test_a_deploy_is_a_problem_only_after_a_long_outage(void **state)
{
    (void)state;
    reset();
    assert_true(submit());
    x.vms[0].state = STATE(CREATING);
    expect_health("the first deploy", "starting", "pending", NULL, false);
    reset();
    deploy();
    prepare(CHANGE(DEPLOY));
    assert_true(submit());
    expect_health("both releases run", "updating", "healthy", NULL, false);
    for (size_t i = 0; i < x.view.replica_count; i++) {
        x.vms[i].state = STATE(CREATING);
    }
    set_wait(0, "web", 5000);
    expect_health("a short pause", "updating", "pending", NULL, false);
    set_wait(0, "web", 40000);
    expect_health("a long pause", "updating", "down", "web has been down", true);
}

static void test_what_nodes_observe_of_running_replicas(void **state)
{
    Fly__V1__AppReport edge = FLY__V1__APP_REPORT__INIT;
    const Fly__V1__AppReport *reports[] = {&edge};
    Fly__V1__AppBlockedReplica blocked[2];
    Fly__V1__AppBlockedReplica *pointers[] = {&blocked[0], &blocked[1]};

    (void)state;
    reset();
    x.web.count = 2;
    deploy();
    x.view.reports = reports;
    x.view.report_count = 1;
    for (size_t i = 0; i < 2; i++) {
        fly__v1__app_blocked_replica__init(&blocked[i]);
        blocked[i].vm = x.vms[i].id;
        blocked[i].edge = TEXT("gate");
        blocked[i].port = 7406;
        x.vms[i].port = 20000;
        x.vms[i].reason = REASON(SLEEPING);
    }
    expect_health("asleep", "sleeping", "healthy", NULL, false);
    edge.blocked = pointers;
    edge.n_blocked = 1;
    expect_health("one path", "degraded", "degraded", "edge gate cannot reach port 7406", false);
    edge.n_blocked = 2;
    expect_health("all paths", "degraded", "degraded", "cannot serve the app", true);
    edge.n_blocked = 0;
    x.vms[0].reason = x.vms[1].reason = REASON(MEMORY);
    expect_health("old memory kills", "running", "healthy", NULL, false);
    x.replicas[0].restarted_lately = true;
    x.vms[1].reason = REASON(CHILD_MEMORY);
    expect_health("new memory kills", "running", "warning", "(and 1 more)", true);
    x.replicas[1].restart_loop = true;
    expect_health("a loop", "degraded", "degraded", "web keeps restarting", true);
    assert_int_equal(status.pb.health->n_problems, 2);
}

static void test_ports_that_an_edge_cannot_serve(void **state)
{
    enum { STABLE = 20000, ALL = -1 };
    static const struct {
        const char *what;
        const char *text;
        uint32_t port;
        int replica; /* whose host is cut off */
        bool proxy;
        bool alerts;
    } rows[] = {
        {"taken", "edge gate cannot serve port 20000: why", STABLE, ALL, false, true},
        {"one host", "edge gate cannot reach the replicas of port 20000", STABLE, 0, false, false},
        {"the edge's proxy", "edge gate cannot serve port 7480: why", 7480, ALL, true, true},
        {"a host's proxy", "host gate cannot serve port 7406: why", 7406, 0, true, true},
        {"a port that the app no longer has", NULL, 25, ALL, false, false},
    };
    Fly__V1__AppReport edge = FLY__V1__APP_REPORT__INIT;
    const Fly__V1__AppReport *reports[] = {&edge};
    Fly__V1__AppBlockedPort ports[2] = {
        {.node = TEXT("gate"), .cause = TEXT("why"), .fix = TEXT("how")}};
    Fly__V1__AppBlockedPort *pointers[] = {&ports[0], &ports[1]};

    (void)state;
    reset();
    x.web.count = 2;
    x.web.port = 8080;
    deploy();
    x.app->port = STABLE;
    x.view.reports = reports;
    x.view.report_count = edge.n_blocked_ports = 1;
    edge.blocked_ports = pointers;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const bool well = rows[i].text == NULL;
        ports[0].port = rows[i].port;
        ports[0].proxy = rows[i].proxy;
        ports[0].slice = rows[i].replica == ALL ? 0 : x.replicas[rows[i].replica].slice;
        expect_health(rows[i].what, well ? "running" : "degraded", well ? "healthy" : "degraded",
                      rows[i].text, rows[i].alerts);
    }
    ports[0].port = STABLE;
    ports[0].slice = 6 - x.replicas[0].slice - x.replicas[1].slice;
    expect_health("a host without replicas", "running", "healthy", NULL, false);
    ports[1] = ports[0];
    ports[0].slice = x.replicas[0].slice;
    ports[1].slice = x.replicas[1].slice;
    edge.n_blocked_ports = 2;
    expect_health("both hosts", "degraded", "degraded", "(and 1 more)", true);
    assert_string_equal(status.pb.health->problems[0]->fix, "how");
}

static void test_restart_loops(void **state)
{
    static const struct {
        const char *what;
        int64_t crashes_s[5]; /* each restart follows one second later; 0 ends the list */
        int64_t now_s;
        bool counts;
        bool loop;
    } rows[] = {
        {"a crash every 25 s", {25, 50, 75}, 99, true, true},
        {"it has run for much longer since", {25, 50, 75}, 140, true, false},
        {"two crashes", {25, 75}, 80, true, false},
        {"a start that waited for a database", {2, 4, 8, 16}, 20, true, false},
        {"rare crashes", {400, 800, 1200}, 1210, true, false},
        {"during a rollout", {25, 50, 75}, 99, false, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__Vm vm = FLY__V1__VM__INIT;
        Fly__V1__AppReplica replica = FLY__V1__APP_REPLICA__INIT;
        struct restart_log log = {.seen = false};
        vm.state = STATE(STARTED);
        vm.healthy = true;
        vm.restarts = 7;
        restart_log_note(&log, &vm, rows[i].counts, 1);
        for (const int64_t *at = rows[i].crashes_s; *at != 0; at++) {
            vm.state = STATE(CREATING);
            restart_log_note(&log, &vm, rows[i].counts, *at * 1000);
            vm.state = STATE(STARTED);
            vm.restarts++;
            restart_log_note(&log, &vm, rows[i].counts, *at * 1000 + 1000);
        }
        restart_log_report(&log, rows[i].now_s * 1000, &replica);
        if ((replica.restart_loop != 0) != rows[i].loop) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_flapping(void **state)
{
    static const struct {
        const char *what;
        int64_t failures_s[5]; /* each lasts for 15 s; 0 ends the list */
        int64_t now_s;
        bool counts;
        bool flapping;
    } rows[] = {
        {"a failure every 30 s", {30, 60, 90}, 119, true, true},
        {"it has been healthy for much longer since", {30, 60, 90}, 145, true, false},
        {"two failures", {30, 90}, 110, true, false},
        {"rare failures", {400, 800, 1200}, 1220, true, false},
        {"during a rollout", {30, 60, 90}, 119, false, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__Vm up = FLY__V1__VM__INIT;
        struct flap_log log = {.was_healthy = false};
        up.state = STATE(STARTED);
        Fly__V1__Vm down = up;
        up.healthy = true;
        down.reason = REASON(UNHEALTHY);
        flap_log_note(&log, &up, rows[i].counts, 1);
        for (const int64_t *at = rows[i].failures_s; *at != 0; at++) {
            flap_log_note(&log, &down, rows[i].counts, *at * 1000);
            flap_log_note(&log, &down, rows[i].counts, *at * 1000 + 5000);
            flap_log_note(&log, &up, rows[i].counts, *at * 1000 + 15000);
        }
        if (flap_log_is_flapping(&log, rows[i].now_s * 1000) != rows[i].flapping) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_failing_requests(void **state)
{
    /* A letter is 10 s with ten requests: g, all good; e, all errors; h, half errors; f, a few
     * errors; a, all abandoned; c, most cancelled; u, no replica. '.' has no requests, and neither
     * has '-', which lasts for 5 min. '!' is a new release. */
    static const struct {
        const char *what;
        const char *samples;
        bool failing;
    } rows[] = {
        {"a minute of errors", "eeeeee", true},
        {"less than a minute", "gghhhhh", false},
        {"30 s without a success", "ggeee", true},
        {"20 s without a success", "gghee", false},
        {"single failures with pauses", "e.e.e.e.e", false},
        {"one of two replicas fails", "hhhhhh", true},
        {"a few errors", "ffffffffff", false},
        {"errors in a third of the time", "eggeggeggeggeggegg", false},
        {"errors most of the time", "eegeegee", true},
        {"few visitors", "e-e-e-e-e-e-", true},
        {"a program that hangs", "aaaaaa", true},
        {"clients that cancel", "cccccccc", false},
        {"an outage has its own report", "uuuuuuuue", false},
        {"one success is no recovery", "eeeeeeg", true},
        {"a recovery", "eeeeeeg..", false},
        {"one error after a recovery", "eeeeeeggge", false},
        {"no more visitors", "eeeeee---", false},
        {"a new release without visitors", "eeeeee!", false},
        {"the old release's last errors", "eeeeee!e", false},
        {"a new release that works", "eeeeee!ege", false},
        {"a new release that fails too", "eeeeee!ee", true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct request_log log = {.confirmed = false};
        uint32_t release = 1;
        int64_t now_ms = 0;
        for (const char *c = rows[i].samples; *c != '\0'; c++) {
            const struct request_sample sample = {.requests = 10,
                                                  .errors = *c == 'e' || *c == 'u' ? 10
                                                            : *c == 'h'            ? 5
                                                            : *c == 'f'            ? 4
                                                                                   : 0,
                                                  .abandoned = *c == 'a'   ? 10
                                                               : *c == 'c' ? 9
                                                                           : 0,
                                                  .unserved = *c == 'u',
                                                  .release = release};
            now_ms += *c == '-' ? 300000 : 10000;
            release += *c == '!';
            if (strchr(".-!", *c) == NULL) {
                request_log_note(&log, &sample, now_ms);
            }
        }
        if (request_log_is_failing(&log, release, now_ms) != rows[i].failing) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_healthy_replicas_that_fail_visitors(void **state)
{
    Fly__V1__AppFailingRequests failing = FLY__V1__APP_FAILING_REQUESTS__INIT;
    Fly__V1__AppReport edge = FLY__V1__APP_REPORT__INIT;
    const Fly__V1__AppReport *reports[] = {&edge};

    (void)state;
    reset();
    deploy();
    x.replicas[0].flapping = true;
    expect_health("flapping", "degraded", "degraded", "keeps failing its health check", true);
    x.replicas[0].flapping = false;
    x.view.reports = reports;
    x.view.report_count = 1;
    failing.edge = TEXT("gate");
    failing.requests = 9;
    failing.failed = 7;
    edge.failing = &failing;
    expect_health("errors", "degraded", "degraded", "7 of the last 9 requests through edge gate",
                  true);
    x.vms[0].reason = REASON(CHILD_MEMORY);
    expect_health("a warning does not hide them", "degraded", "degraded", "7 of the last 9", true);
    x.app->stopped = true;
    x.vms[0].state = STATE(STOPPED);
    expect_health("a stopped app", "stopped", "idle", NULL, false);
}

static void test_scheduled_runs_that_do_not_end(void **state)
{
    static const struct {
        const char *what;
        const char *times;
        uint32_t running_s;
        bool stuck;
    } rows[] = {
        {"a slow hourly run", "0 * * * *", 7199, false},
        {"a stuck hourly run", "0 * * * *", 7200, true},
        {"a slow daily run", "0 0 * * *", 86399, false},
        {"a stuck daily run", "0 0 * * *", 86400, true},
    };
    Fly__V1__AppSchedule schedule = FLY__V1__APP_SCHEDULE__INIT;
    Fly__V1__AppSchedule *schedules[] = {&schedule};
    Fly__V1__AppScheduleReport run = FLY__V1__APP_SCHEDULE_REPORT__INIT;
    Fly__V1__AppScheduleReport *runs[] = {&run};
    Fly__V1__AppReport leader = FLY__V1__APP_REPORT__INIT;
    const Fly__V1__AppReport *reports[] = {&leader};

    (void)state;
    reset();
    deploy();
    schedule.name = run.name = TEXT("clean");
    x.app->current->schedules = schedules;
    x.app->current->n_schedules = 1;
    leader.schedules = runs;
    leader.n_schedules = 1;
    x.view.reports = reports;
    x.view.report_count = 1;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        schedule.times = TEXT(rows[i].times);
        run.running_s = rows[i].running_s;
        x.view.wall_ms = (INT64_C(20000) * 86400 + run.running_s) * 1000; /* it began at midnight */
        expect_health(rows[i].what, "running", rows[i].stuck ? "warning" : "healthy",
                      rows[i].stuck ? "clean has not ended" : NULL, true);
    }
    x.app->current->schedules = NULL;
    x.app->current->n_schedules = 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_start_has_a_time_limit),
        cmocka_unit_test(test_an_outage_outlasts_the_return_of_its_host),
        cmocka_unit_test(test_a_restart_after_failed_checks_continues_the_outage),
        cmocka_unit_test(test_a_replica_that_waits_for_its_lease_says_so),
        cmocka_unit_test(test_a_read_only_volume_degrades_a_healthy_app),
        cmocka_unit_test(test_a_deploy_is_a_problem_only_after_a_long_outage),
        cmocka_unit_test(test_what_nodes_observe_of_running_replicas),
        cmocka_unit_test(test_ports_that_an_edge_cannot_serve),
        cmocka_unit_test(test_restart_loops),
        cmocka_unit_test(test_flapping),
        cmocka_unit_test(test_failing_requests),
        cmocka_unit_test(test_healthy_replicas_that_fail_visitors),
        cmocka_unit_test(test_scheduled_runs_that_do_not_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
