/* Processes that a machine or a shared network ties to one host. */
#include "node/platform/apps/core/standby/promotion.h"
#include "node/platform/apps/core/survival/survival.h"
#include "tests/unit/node/apps/health_fixture.h"

#define ACTION(name) FLY__V1__STANDBY_ACTION__STANDBY_ACTION_##name

static Fly__V1__Service services[2];
static Fly__V1__StandbyChange change;
static Fly__V1__StandbyReport report;
static Fly__V1__StandbyReport *reports[] = {&report};

static void expect_no_survival(const char *cause)
{
    static struct survival_round cluster;
    static struct app_survival survival;
    const Fly__V1__App *apps[] = {x.app};

    survival_begin(&cluster, apps, 1);
    const Fly__V1__AppSurvival *found = survival_judge(&survival, &cluster, x.app, &x.view);
    if (found->survives || strstr(found->cause, cause) == NULL) {
        fail_msg("expected '%s', found '%s'", cause, found->cause);
    }
}

static void prepare_on(const char *machine)
{
    prepare(CHANGE(DEPLOY));
    x.web.machine = TEXT(machine);
}

static void prepare_action(Fly__V1__StandbyAction action, const char *machine)
{
    prepare(CHANGE(STANDBY));
    fly__v1__standby_change__init(&change);
    change.action = action;
    change.volume = TEXT("data");
    change.machine = TEXT(machine);
    x.request.standby = &change;
}

static void report_from(uint32_t slice, int64_t time_ms)
{
    fly__v1__standby_report__init(&report);
    report.id = x.app->standbys[0]->id;
    report.epoch = report.primary = 1;
    report.time_ms = time_ms;
    report.age_ms = 1000;
    report.volumes = data_volume;
    report.n_volumes = 1;
    for (size_t i = 0; i < HOSTS; i++) {
        x.reports[i].standbys = reports;
        x.reports[i].n_standbys = i + 1 == slice ? 1 : 0;
    }
}

/* Gives the volume on host one a standby with failover on host two. */
static void arm(void)
{
    prepare_action(ACTION(ON), "two");
    change.failover_s = 10;
    expect("a standby", FLY_OK, NULL);
    report_from(1, 0);
    report.lease_s = 10;
    assert_true(plan() && x.app->standbys[0]->armed);
    report_from(2, 500);
}

static void outlast_lease(void)
{
    lose_host(1, 1000);
    assert_true(plan());
    report.fence = x.app->standbys[0]->fence;
    report.fenced_age_ms = report.age_ms;
    (void)plan();
}

static void promote(void)
{
    prepare_action(ACTION(PROMOTE), "");
    change.accept_loss_ms = 500;
    expect("a user's promotion", FLY_OK, NULL);
}

static void test_placement(void **state)
{
    (void)state;
    reset();
    prepare_on("four");
    expect("no such host", FLY_FAILED_PRECONDITION, "machine four, which is not an available host");
    prepare_on("two");
    x.hosts[2].name = "two";
    expect("two hosts with one name", FLY_FAILED_PRECONDITION, "several hosts are named two");
    x.hosts[2].name = "three";
    prepare_on("three");
    x.release.region = TEXT("SIN");
    expect("another region", FLY_FAILED_PRECONDITION, "three, which is not in region SIN");
    prepare_on("two");
    x.web.count = 5;
    expect("too many", FLY_RESOURCE_EXHAUSTED, "must run on machine two, which has only");
    x.web.count = 2;
    x.up[1].cordoned = true;
    expect("a cordon", FLY_FAILED_PRECONDITION, "two is cordoned");
    x.up[1].cordoned = false;
    deploy();
    assert_string_equal(spread(), "020");
    prepare_on("three");
    deploy();
    (void)plan();
    assert_string_equal(spread(), "001");
}

static void test_no_other_host_takes_over(void **state)
{
    (void)state;
    reset();
    prepare_on("one");
    x.release.n_processes = 2;
    x.up[1].cordoned = x.up[2].cordoned = true;
    deploy();
    x.up[1].cordoned = false;
    prepare(CHANGE(MOVE));
    x.request.slice = 1;
    expect("a drain moves only the other process", FLY_OK, NULL);
    assert_string_equal(spread(), "110");
    expect_no_survival("web must run on machine one");

    lose_host(1, 10 * (int64_t)APP_HEAL_MS);
    (void)plan();
    prepare(CHANGE(START));
    (void)submit();
    assert_int_equal(app_slots(x.app, x.app->current->processes[0], 1, SLOTS_ACTIVE), 1);
    expect_health("its host is down", "degraded", "unknown", "is the machine of web", true);

    x.hosts[0].forgotten = true;
    (void)plan();
    assert_int_equal(app_slots(x.app, x.app->current->processes[0], 0, SLOTS_ACTIVE), 0);
    x.hosts[2].name = "one"; /* it was installed again */
    x.up[2].cordoned = false;
    assert_true(plan());
    assert_string_equal(spread(), "011");
}

static void test_volumes(void **state)
{
    (void)state;
    reset();
    prepare_on("one");
    give_volume(&x.web);
    deploy();
    prepare_on("two");
    give_volume(&x.web);
    expect("the data is elsewhere", FLY_FAILED_PRECONDITION, "volumes that it needs are on one");
    prepare_action(ACTION(MOVE), "two");
    expect("a move", FLY_FAILED_PRECONDITION, "web must run on machine one");
    arm();
    expect_no_survival("");
    x.up[0].evacuating = true;
    (void)plan();
    assert_int_equal(x.app->standbys[0]->move, 0);
    x.up[0].evacuating = false;
    outlast_lease();
    assert_string_equal(spread(), "100");
    assert_int_equal(promotion_judge(x.app, &x.view, x.app->standbys[0]).obstacle, PROMOTION_TIED);
    promote();
    assert_string_equal(spread(), "010");
    expect_health("a promotion", "running", "warning", "on two, although its machine is one",
                  false);
}

/* `web` has the volume, and uses the network of `worker`. */
static void prepare_sharing(void)
{
    prepare(CHANGE(DEPLOY));
    x.release.n_processes = 2;
    for (int i = 0; i < 2; i++) {
        fly__v1__service__init(x.processes[i]->service = &services[i]);
        services[i].app = TEXT("shop");
        services[i].process = x.processes[i]->name;
        x.processes[i]->host_bound = true;
    }
    services[0].network_of = TEXT("worker");
    services[1].shares_network = true;
}

static void test_shared_network(void **state)
{
    (void)state;
    reset();
    prepare_sharing();
    services[1].shares_network = false;
    expect("no owner", FLY_INVALID_ARGUMENT, "does not share it");
    prepare_sharing();
    x.worker.count = 2;
    expect("two owners", FLY_INVALID_ARGUMENT, "limited to one replica");
    prepare_sharing();
    x.web.machine = TEXT("one");
    x.worker.machine = TEXT("two");
    expect("two machines", FLY_FAILED_PRECONDITION, "no single host");
    for (int round = 0; round < 2; round++) {
        prepare_sharing();
        x.worker.machine = TEXT(round == 0 ? "three" : "one");
        deploy();
        (void)plan();
        assert_string_equal(spread(), round == 0 ? "002" : "200");
    }
    prepare(CHANGE(SCALE));
    x.count.process = TEXT("worker");
    x.count.count = 2;
    expect("a scale", FLY_INVALID_ARGUMENT, "limited to one replica");

    prepare_sharing();
    give_volume(&x.web);
    deploy();
    (void)plan();
    arm();
    outlast_lease();
    assert_string_equal(spread(), "200");
    promote();
    assert_string_equal(spread(), "020");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_placement),
        cmocka_unit_test(test_no_other_host_takes_over),
        cmocka_unit_test(test_volumes),
        cmocka_unit_test(test_shared_network),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
