/* Changes to standbys: what the coordinator accepts, and where the slots go. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/apps/core/decide/plan.h"
#include "node/platform/apps/core/standby/promotion.h"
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
    report.age_ms = 1000;
    report.volumes = data_volume;
    report.n_volumes = 1;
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
    prepare_action(ACTION(MOVE), "two");
    expect("the same move again", FLY_OK, NULL);
    prepare_action(ACTION(MOVE), "three");
    expect("another move", FLY_FAILED_PRECONDITION, "is moving to two");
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
    prepare_action(ACTION(MOVE), "two");
    expect("the finished move again", FLY_FAILED_PRECONDITION, "already has it");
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

    begin(0);
    const uint32_t standby = x.app->standbys[0]->standby;
    x.hosts[2].name = "two";
    prepare_action(ACTION(MOVE), "two");
    expect("an ambiguous name", FLY_FAILED_PRECONDITION, "several hosts are named two");
    prepare_action(ACTION(PROMOTE), "");
    expect("the standby, whatever its name", FLY_OK, NULL);
    assert_int_not_equal(x.app->standbys[0]->move, 0);
    assert_int_equal(x.app->standbys[0]->standby, standby);
    x.hosts[2].name = "three";

    begin(0);
    x.hosts[2].name = "two";
    lose_host(1, 1000);
    report_from(2, 1, 1, 500);
    prepare_action(ACTION(PROMOTE), "two");
    change.accept_loss_ms = 500;
    expect("the namesake that has the copy", FLY_OK, NULL);
    assert_string_equal(spread(), "010");
    x.hosts[2].name = "three";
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

/* The primary is lost, and the standby has known the fence for the failover time. */
static void outlast_lease(int64_t age_ms)
{
    report_from(2, 1, 1, 500);
    lose_host(1, 1000);
    assert_true(plan());
    report.fence = x.app->standbys[0]->fence;
    report.age_ms = report.fenced_age_ms = age_ms;
    (void)plan();
}

static void report_lag(uint32_t promised_ms, uint32_t excess_ms)
{
    report_from(1, 1, 1, 0);
    report.renewal = STANDBY_RENEWAL(WORKS);
    report.promised_lag_ms = promised_ms;
    report.excess_lag_ms = excess_ms;
    assert_true(plan());
}

static void test_promise_outweighs_age(void **state)
{
    (void)state;
    arm();
    report_lag(30000, 0);
    outlast_lease(3600000); /* all hosts were off for an hour */
    assert_string_equal(spread(), "010");
    const Fly__V1__StandbyPromotion *promotion = x.app->standbys[0]->promotions[0];
    assert_int_equal(promotion->ended_epoch, 1);
    assert_int_equal(promotion->lag_ms, 30000);
    assert_int_equal(promotion->loss_ms, 37500);
    assert_int_equal(x.app->standbys[0]->promised_lag_ms, 0);
}

static void test_lagging_copy_waits(void **state)
{
    char text[APP_TEXT_SIZE];

    (void)state;
    arm();
    report_lag(0, 60000);
    outlast_lease(3600000);
    assert_string_equal(spread(), "100");
    const struct promotion_verdict verdict = promotion_judge(x.app, &x.view, x.app->standbys[0]);
    promotion_explain(&x.view, x.app->standbys[0], &verdict, text);
    assert_non_null(strstr(text, "`flyrpc volume promote data` loses up to 68 s of writes"));
    report.age_ms = report.fenced_age_ms = 1; /* the standby's clock was set back */
    (void)plan();
    assert_string_equal(spread(), "100");
    prepare_action(ACTION(PROMOTE), "");
    change.accept_loss_ms = 500;
    expect("a user accepts the loss", FLY_OK, NULL);
    assert_string_equal(spread(), "010");
}

static void test_unfit_standby_waits(void **state)
{
    static uint32_t standby = 2;

    (void)state;
    for (int obstacle = 0; obstacle < 4; obstacle++) {
        arm();
        lose_host(1, 1000);
        assert_true(plan());
        const Fly__V1__AppHostReport fit = x.up[1];
        Fly__V1__AppProcess *web = x.app->current->processes[0];
        report.fence = x.app->standbys[0]->fence;
        x.up[1].cordoned = obstacle == 0;
        x.up[1].memory_free_bytes = obstacle == 1 ? 0 : fit.memory_free_bytes;
        report.lacks_release = obstacle == 2;
        web->refused_by = &standby;
        web->n_refused_by = obstacle == 3;
        x.app->standbys[0]->standby_unfit = true; /* otherwise the plan would record that */
        assert_false(plan());
        x.up[1] = fit;
        report.lacks_release = false;
        web->refused_by = NULL;
        web->n_refused_by = 0;
        assert_true(plan());
        assert_string_equal(spread(), "010");
    }
}

static void test_a_former_standby_replaces_an_unheard_primary(void **state)
{
    (void)state;
    arm();
    x.app->standbys[0]->standby = 3; /* which has no copy yet */
    x.app->standbys[0]->primary_unheard = true;
    lose_host(1, 1000);
    prepare_action(ACTION(PROMOTE), "two");
    expect("an unconfirmed loss", FLY_FAILED_PRECONDITION, "loses its latest writes");
    change.accept_loss_ms = 500;
    x.app->standbys[0]->move = 7;
    expect("during a move", FLY_FAILED_PRECONDITION, "does not have the standby");
    x.app->standbys[0]->move = 0;
    expect("a confirmed loss", FLY_OK, NULL);
    (void)plan();
    assert_string_equal(spread(), "100"); /* the lease has not ended */
    report.fence = x.app->standbys[0]->fence;
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

static void test_only_a_user_fences_an_unheard_primary(void **state)
{
    (void)state;
    arm();
    report_lag(0, 60000);
    report_from(2, 1, 1, 500);
    report.unrenewed = true;
    lose_host(1, 1000);
    assert_true(plan());
    assert_int_not_equal(x.app->standbys[0]->fence, 0);
    lose_host(1, 0); /* gossip hears the host again */
    assert_true(plan());
    assert_true(plan());
    assert_int_equal(x.app->standbys[0]->excess_lag_ms, LOSS_LAG_UNKNOWN);
    lose_host(1, 1000);
    x.app->standbys[0]->primary_unheard = true;
    assert_false(plan());
    assert_int_equal(x.app->standbys[0]->fence, 0);
    prepare_action(ACTION(PROMOTE), "");
    expect("an unconfirmed loss", FLY_FAILED_PRECONDITION, "loses its latest writes");
    change.accept_loss_ms = 500;
    expect("a confirmed one", FLY_OK, NULL);
    assert_string_equal(spread(), "100");
    assert_false(plan());
    report.fence = x.app->standbys[0]->fence;
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

/* An older standby's host accepts ten minutes, and tells only the copy's present age. */
static void test_older_standby(void **state)
{
    (void)state;
    arm();
    lose_host(1, 1000);
    assert_true(plan());
    report.fence = x.app->standbys[0]->fence;
    report.age_ms = 41000;
    (void)plan();
    assert_string_equal(spread(), "100");
    report.age_ms = 40000;
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

static void test_max_loss(void **state)
{
    (void)state;
    begin(10);
    prepare_action(ACTION(ON), "");
    change.max_loss_ms = 19999;
    expect("less than two intervals", FLY_INVALID_ARGUMENT, "twice the interval of 10 s");
    change.max_loss_ms = 20000;
    expect("two intervals", FLY_OK, NULL);
    assert_int_equal(loss_bound_ms(x.app->standbys[0]), 20000);
    prepare_action(ACTION(ON), "");
    change.interval_ms = 60000;
    expect("a longer interval", FLY_INVALID_ARGUMENT, "maximum loss of 20 s");
}

static void test_forced_promotion(void **state)
{
    static Fly__V1__StandbyReport own;
    static Fly__V1__StandbyReport *own_reports[] = {&own};

    (void)state;
    arm();
    own = report;
    own.time_ms = 0;
    own.renewal = STANDBY_RENEWAL(WORKS);
    x.reports[0].standbys = own_reports;
    x.reports[0].n_standbys = 1;
    prepare_action(ACTION(PROMOTE), "");
    change.force = true;
    expect("without consent", FLY_FAILED_PRECONDITION, "does not hand over");
    change.accept_loss_ms = 500;
    expect("with consent", FLY_OK, NULL);
    prepare_action(ACTION(CANCEL), "");
    expect("a change of mind", FLY_OK, NULL);
    assert_true(plan());
    assert_int_equal(x.app->standbys[0]->fence, 0);
    prepare_action(ACTION(PROMOTE), "");
    change.force = true;
    change.accept_loss_ms = 500;
    expect("again", FLY_OK, NULL);
    assert_false(plan()); /* the primary cannot lift the fence, but its lease lasts */
    assert_string_equal(spread(), "100");
    report.fence = x.app->standbys[0]->fence;
    report.stale = true;
    assert_true(plan());
    assert_string_equal(spread(), "010");
    assert_string_equal(x.app->standbys[0]->promotions[0]->by, x.caller.subject);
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
        assert_string_not_equal(x.app->history[0]->unmoved_volume, "");
        memset(x.app->history[0]->text, 'x', strlen(x.app->history[0]->text));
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
        cmocka_unit_test(test_promise_outweighs_age),
        cmocka_unit_test(test_lagging_copy_waits),
        cmocka_unit_test(test_older_standby),
        cmocka_unit_test(test_unfit_standby_waits),
        cmocka_unit_test(test_only_a_user_fences_an_unheard_primary),
        cmocka_unit_test(test_a_former_standby_replaces_an_unheard_primary),
        cmocka_unit_test(test_max_loss),
        cmocka_unit_test(test_forced_promotion),
        cmocka_unit_test(test_suspension),
        cmocka_unit_test(test_no_failover_without_etcd),
        cmocka_unit_test(test_shutdown_tries_three_moves),
        cmocka_unit_test(test_shutdown_and_destroy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
