/* A restore of volumes that have a standby: no earlier copy returns, and the settings do. */
#include "tests/unit/node/apps/fixture.h"

static Fly__V1__AppRestore progress;
static Fly__V1__StandbyChange change;
static Fly__V1__StandbyReport report;
static Fly__V1__StandbyReport *reports[] = {&report};
static char *web[] = {TEXT("web")};

/* The last entry, which is the newest. */
static const Fly__V1__AppStandby *entry(void)
{
    return x.app->standbys[x.app->n_standbys - 1];
}

static void prepare_standby(Fly__V1__StandbyAction action)
{
    prepare(CHANGE(STANDBY));
    fly__v1__standby_change__init(&change);
    change.action = action;
    change.volume = data_volume[0];
    x.request.standby = &change;
}

/* The volume is on host one, and its standby on host two. */
static void begin(void)
{
    reset();
    x.view.has_store = x.caller.admin = true;
    for (size_t i = 0; i < HOSTS; i++) {
        x.up[i].machine = TEXT(x.hosts[i].name);
    }
    give_volume(&x.web);
    x.web.slice = 1;
    deploy();
    prepare_standby(FLY__V1__STANDBY_ACTION__STANDBY_ACTION_ON);
    change.machine = TEXT("two");
    change.interval_ms = 3000;
    change.failover_s = 20;
    expect("a standby", FLY_OK, NULL);
}

static void prepare_progress(void)
{
    prepare(CHANGE(RESTORE));
    fly__v1__app_restore__init(&progress);
    progress.backup = TEXT("91dc35ac");
    progress.pending = data_volume;
    progress.n_pending = 1;
    x.request.restoring = &progress;
}

static void end_restore(void)
{
    prepare(CHANGE(RESTORE));
    expect("the end", FLY_OK, NULL);
}

static void give_up(uint32_t slice)
{
    lose_host(slice, 1000);
    x.hosts[slice - 1].forgotten = true;
}

static void prepare_rehome(uint32_t slice)
{
    prepare(CHANGE(MOVE));
    x.request.services = web;
    x.request.n_services = 1;
    x.request.slice = slice;
}

static void expect_settings(uint32_t primary)
{
    assert_int_equal(entry()->primary, primary);
    assert_int_not_equal(entry()->standby, 0);
    assert_int_equal(entry()->interval_ms, 3000);
    assert_int_equal(entry()->failover_s, 20);
    for (size_t i = 0; i < x.app->n_standbys; i++) {
        assert_int_equal(x.app->standbys[i]->paused_interval_ms, 0);
    }
}

static void test_live_primary(void **state)
{
    (void)state;
    begin();
    const uint64_t pairing = entry()->pairing;
    prepare_progress();
    expect("the restore", FLY_OK, NULL);
    (void)plan();
    assert_int_equal(entry()->standby, 0);
    end_restore();
    assert_false(app_is_steady(x.app, &x.view));
    assert_true(plan());
    expect_settings(1);
    assert_false(entry()->suspended);
    assert_int_not_equal(entry()->pairing, pairing);
}

static void test_primary_that_may_return(void **state)
{
    (void)state;
    begin();
    lose_host(1, 1000);
    prepare_progress();
    expect("a silent primary", FLY_ABORTED, "its host one is unreachable");
}

static void test_both_copies_lost(void **state)
{
    (void)state;
    begin();
    fly__v1__standby_report__init(&report);
    report.id = entry()->id;
    report.epoch = 9; /* of a handover that the record never learned of */
    report.primary = 2;
    give_up(1);
    give_up(2);
    x.view.has_store = false;
    prepare_progress();
    expect("the restore", FLY_OK, NULL);
    end_restore();
    prepare_rehome(3);
    expect("the move", FLY_OK, NULL);
    (void)plan();
    assert_int_equal(entry()->standby, 0);

    x.hosts[1] =
        (struct app_host){.slice = 2, .name = "two", .up = &x.up[1], .report = &x.reports[1]};
    x.reports[1].standbys = reports;
    x.reports[1].n_standbys = 1;
    assert_true(plan());
    (void)plan();
    assert_int_equal(x.app->current->processes[0]->slice, 3);
    expect_settings(3);
    assert_true(entry()->suspended);
    assert_int_not_equal(entry()->id, report.id);
}

static void test_move_without_a_restore(void **state)
{
    (void)state;
    begin();
    give_up(1);
    lose_host(2, 1000);
    prepare_rehome(3);
    expect("the standby may return", FLY_FAILED_PRECONDITION, "have a standby");
    give_up(2);
    expect("both were given up", FLY_OK, NULL);
    assert_int_equal(entry()->paused_interval_ms, 3000);
}

static void test_user_ends_the_standby(void **state)
{
    (void)state;
    begin();
    prepare_progress();
    expect("the restore", FLY_OK, NULL);
    prepare_standby(FLY__V1__STANDBY_ACTION__STANDBY_ACTION_OFF);
    expect("--off", FLY_OK, NULL);
    end_restore();
    (void)plan();
    assert_int_equal(entry()->standby, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_live_primary),
        cmocka_unit_test(test_primary_that_may_return),
        cmocka_unit_test(test_both_copies_lost),
        cmocka_unit_test(test_move_without_a_restore),
        cmocka_unit_test(test_user_ends_the_standby),
    };
    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
