/* Changes to standbys: what the coordinator accepts, and where the slots go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/apps/core/decide/plan.h"
#include "tests/unit/node/apps/fixture.h"

#define ACTION(name) FLY__V1__STANDBY_ACTION__STANDBY_ACTION_##name

static Fly__V1__StandbyChange change;
static Fly__V1__StandbyReport report;
static Fly__V1__StandbyReport *reports[] = {&report};

static void prepare_db(void)
{
    prepare(CHANGE(DEPLOY));
    x.release.region = TEXT("SIN");
    give_volume(&x.web);
    x.web.slice = 1;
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

/* The app's volume is on host one, and its standby on host two. */
static void begin(uint32_t failover_s)
{
    reset();
    for (size_t i = 0; i < HOSTS; i++) {
        x.up[i].machine = TEXT(x.hosts[i].name);
    }
    prepare_db();
    deploy();
    prepare_action(ACTION(ON), "");
    change.failover_s = failover_s;
    expect("a standby", FLY_OK, NULL);
    assert_int_equal(x.app->standbys[0]->standby, 2);
    assert_int_equal(x.app->standbys[0]->interval_ms, 10000);
}

/* Only this host reports on the group. */
static void report_from(uint32_t slice, uint64_t epoch, uint32_t primary, int64_t time_ms)
{
    fly__v1__standby_report__init(&report);
    report.id = x.app->standbys[0]->id;
    report.epoch = epoch;
    report.primary = primary;
    report.time_ms = time_ms;
    for (size_t i = 0; i < HOSTS; i++) {
        x.reports[i].standbys = reports;
        x.reports[i].n_standbys = i + 1 == slice;
    }
}

static void test_refusals(void **state)
{
    static char *two_volumes[] = {TEXT("data"), TEXT("more")};

    (void)state;
    begin(0);
    prepare_action(ACTION(MOVE), "three");
    expect("another region", FLY_FAILED_PRECONDITION, "outside the app's regions");
    prepare_action(ACTION(MOVE), "one");
    expect("the same host", FLY_FAILED_PRECONDITION, "already has it");
    prepare_action(ACTION(MOVE), "four");
    expect("an unknown host", FLY_NOT_FOUND, "no such host");
    prepare_action(ACTION(MOVE), "two");
    x.up[1].memory_free_bytes = 0;
    expect("a full host", FLY_FAILED_PRECONDITION, "no capacity");
    prepare_action(ACTION(ON), "");
    change.failover_s = 3;
    expect("a short lease", FLY_INVALID_ARGUMENT, "failover time");
    prepare_action(ACTION(ON), "");
    change.volume = TEXT("other");
    expect("an unknown volume", FLY_FAILED_PRECONDITION, "has no volume");
    prepare_db();
    x.web.volumes = two_volumes;
    x.web.n_volumes = 2;
    expect("a further volume", FLY_FAILED_PRECONDITION, "does not include the new volume 'more'");
    lose_host(1, 1000);
    prepare_action(ACTION(OFF), "");
    expect("the only way to the data", FLY_FAILED_PRECONDITION, "is unreachable");
}

static void test_move(void **state)
{
    (void)state;
    begin(0);
    prepare_action(ACTION(MOVE), "");
    expect("a move", FLY_OK, NULL);
    prepare_db();
    expect("a deploy during it", FLY_FAILED_PRECONDITION, "is moving");
    assert_string_equal(spread(), "100");
    prepare_action(ACTION(CANCEL), "");
    expect("a cancellation", FLY_OK, NULL);
    report_from(1, 2, 2, 1); /* the primary had already handed over */
    assert_true(plan());
    assert_string_equal(spread(), "010");
    assert_int_equal(x.app->current->processes[0]->slice, 2);
    assert_int_equal(x.app->standbys[0]->standby, 1);
}

static void test_promotion(void **state)
{
    (void)state;
    begin(0);
    lose_host(1, 1000);
    report_from(2, 1, 1, 0);
    prepare_action(ACTION(PROMOTE), "");
    change.accept_loss_ms = 500;
    expect("an incomplete copy", FLY_FAILED_PRECONDITION, "no complete copy");
    report.time_ms = 499;
    expect("an older copy than the user saw", FLY_FAILED_PRECONDITION, "loses its latest writes");
    prepare(CHANGE(DESTROY));
    expect("a destroy would strand the copy", FLY_FAILED_PRECONDITION, "only the standby");
    prepare_action(ACTION(PROMOTE), "");
    change.accept_loss_ms = report.time_ms = 500;
    expect("that copy", FLY_OK, NULL);
    assert_string_equal(spread(), "010");
    assert_int_equal(x.app->standbys[0]->epoch, 2);
}

static void arm(void)
{
    begin(10);
    report_from(1, 1, 1, 0);
    report.lease_s = 10;
    assert_true(plan());
    assert_true(x.app->standbys[0]->armed);
    report_from(2, 1, 1, 500);
}

static void test_failover(void **state)
{
    (void)state;
    arm();
    lose_host(1, 1000);
    assert_true(plan());
    prepare_action(ACTION(PROMOTE), "");
    change.accept_loss_ms = 500;
    expect("a user does not overtake the lease", FLY_ABORTED, "may still hold its lease");
    report.fence = x.app->standbys[0]->fence;
    report.stale = true;
    (void)plan();
    assert_string_equal(spread(), "100");
    report.stale = false;
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

static void test_suspension(void **state)
{
    (void)state;
    arm();
    x.view.store = ENTRY_STORE_ENDS;
    assert_false(app_is_steady(x.app, &x.view));
    assert_true(plan());
    assert_false(x.app->standbys[0]->armed);
    assert_int_equal(entry_failover_s(x.app->standbys[0]), 0);
    assert_non_null(strstr(x.app->history[0]->text, "suspended the failover of volume data"));
    x.view.store = ENTRY_STORE_ABSENT;
    assert_true(app_is_steady(x.app, &x.view));
    x.view.store = ENTRY_STORE_LASTS;
    assert_false(app_is_steady(x.app, &x.view));
    assert_true(plan());
    assert_int_equal(entry_failover_s(x.app->standbys[0]), 10);
    assert_false(x.app->standbys[0]->armed);
}

static void test_no_failover_without_etcd(void **state)
{
    (void)state;
    arm();
    lose_host(1, 1000);
    x.view.store = ENTRY_STORE_ABSENT;
    (void)plan();
    assert_int_equal(x.app->standbys[0]->fence, 0);
    x.view.store = ENTRY_STORE_ENDS;
    assert_true(plan());
    report.fence = x.app->standbys[0]->fence;
    x.view.store = ENTRY_STORE_ABSENT;
    (void)plan();
    assert_string_equal(spread(), "100");
    x.view.store = ENTRY_STORE_ENDS; /* a failover comes before the suspension */
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

static void test_shutdown_tries_three_moves(void **state)
{
    (void)state;
    arm();
    x.up[0].evacuating = true;
    for (int i = 0; i < 3; i++) {
        report_from(2, 1, 1, 500);
        assert_true(plan());
        assert_int_not_equal(x.app->standbys[0]->move, 0);
        report_from(1, 1, 1, 0);
        report.failed_move = x.app->standbys[0]->move;
        report.failure = TEXT("the standby's disk is full");
        assert_true(plan());
    }
    report_from(2, 1, 1, 500);
    assert_false(plan());
    x.view.wall_ms += 3600000; /* the next shutdown */
    assert_true(plan());
}

static void test_shutdown_and_destroy(void **state)
{
    (void)state;
    arm();
    x.up[0].evacuating = true;
    assert_true(plan());
    assert_int_not_equal(x.app->standbys[0]->move, 0);
    prepare(CHANGE(DESTROY));
    expect("a destroy", FLY_OK, NULL);
    assert_int_equal(x.app->n_standbys, 1);
    assert_int_equal(x.app->standbys[0]->standby, 0);
    reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_move),
        cmocka_unit_test(test_promotion),
        cmocka_unit_test(test_failover),
        cmocka_unit_test(test_suspension),
        cmocka_unit_test(test_no_failover_without_etcd),
        cmocka_unit_test(test_shutdown_tries_three_moves),
        cmocka_unit_test(test_shutdown_and_destroy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
