/* Protected apps: which standbys the coordinator keeps, and what the status says about them. */
#include "node/platform/apps/core/standby/protection.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/core/survival/survival.h"
#include "tests/unit/node/apps/fixture.h"

#define ACTION(name) FLY__V1__STANDBY_ACTION__STANDBY_ACTION_##name

static char *both[] = {TEXT("data"), TEXT("more")};
static Fly__V1__AppProtection protection = FLY__V1__APP_PROTECTION__INIT;
static Fly__V1__StandbyChange change;
static Fly__V1__StandbyReport reports[HOSTS];
static Fly__V1__StandbyReport *pointers[HOSTS] = {&reports[0], &reports[1], &reports[2]};

static const Fly__V1__AppStandby *entry(void)
{
    return x.app->standbys[0];
}

/* `web` has the volume "data". `worker` has "more", or no volume. */
static void prepare_app(bool worker_has_volume)
{
    prepare(CHANGE(DEPLOY));
    give_volume(&x.web);
    x.release.n_processes = 2;
    x.worker.volumes = both + 1;
    x.worker.n_volumes = worker_has_volume;
}

static void begin(bool worker_has_volume)
{
    reset();
    x.view.has_store = true;
    x.view.store = ENTRY_STORE_LASTS;
    for (size_t i = 0; i < HOSTS; i++) {
        x.up[i].machine = TEXT(x.hosts[i].name);
    }
    prepare_app(worker_has_volume);
    x.up[1].cordoned = x.up[2].cordoned = !worker_has_volume; /* so that both run on host one */
    deploy();
    x.up[1].cordoned = x.up[2].cordoned = false;
}

/* Host one is the primary with all volumes, and the standby's copy has the first `copied`. */
static void report(size_t copied)
{
    for (uint32_t i = 0; i < HOSTS; i++) {
        fly__v1__standby_report__init(&reports[i]);
        reports[i].id = entry()->id;
        reports[i].epoch = reports[i].primary = 1;
        reports[i].volumes = both;
        reports[i].n_volumes = i == 0 ? entry()->n_volumes : copied;
        reports[i].time_ms = i > 0 && copied > 0;
        x.reports[i].standbys = &pointers[i];
        x.reports[i].n_standbys = i == 0 || i + 1 == entry()->standby;
    }
    reports[0].idle = reports[0].tracked = true;
    reports[0].lease_s = entry()->failover_s;
}

static void prepare_protect(bool on)
{
    prepare(CHANGE(PROTECT));
    x.request.protection = on ? &protection : NULL;
}

static void protect(void)
{
    prepare_protect(true);
    expect("protection", FLY_OK, NULL);
    report(entry()->n_volumes);
    (void)plan();
}

static void prepare_action(Fly__V1__StandbyAction action, const char *volume)
{
    prepare(CHANGE(STANDBY));
    fly__v1__standby_change__init(&change);
    change.action = action;
    change.volume = TEXT(volume);
    x.request.standby = &change;
}

/* `cause` NULL: the app survives. */
static const Fly__V1__AppSurvival *expect_survival(const char *activity, const char *cause)
{
    static struct app_survival survival;
    static struct survival_round cluster;

    survival_begin(&cluster, NULL, 0);
    const Fly__V1__AppSurvival *found = survival_judge(&survival, &cluster, x.app, &x.view);
    if (found->survives != (cause == NULL) || strcmp(found->activity, activity) != 0 ||
        (cause != NULL && strstr(found->cause, cause) == NULL)) {
        fail_msg("activity '%s', cause '%s'", found->activity, found->cause);
    }
    return found;
}

static void fail_over(void)
{
    lose_host(1, APP_HEAL_MS);
    (void)plan();
    reports[entry()->standby - 1].fence = entry()->fence;
    (void)plan();
}

static void test_one_group(void **state)
{
    (void)state;
    begin(true);
    assert_string_equal(spread(), "200");
    assert_true(expect_survival("", "volume data has no standby")->has_spare_host);
    prepare_protect(true);
    expect("protection", FLY_OK, NULL);
    assert_int_equal(x.app->n_standbys, 1);
    assert_int_equal(entry()->n_volumes, 2);
    assert_int_equal(entry()->interval_ms, PROTECT_INTERVAL_MS);
    (void)expect_survival("preparing", "is preparing");
    report(0);
    (void)expect_survival("copying", "is being copied to two");
    report(2);
    (void)expect_survival("retrying", "no lease yet");
    assert_true(plan());
    (void)expect_survival("", NULL);
    assert_true(app_is_steady(x.app, &x.view));
    reports[1].age_ms = 60000;
    (void)expect_survival("retrying", "is 60 s behind");
    reports[1].age_ms = 0;
    x.view.store_at_risk = true;
    (void)expect_survival("", "would end the quorum");
    x.view.store_at_risk = false;
    x.up[1].memory_free_bytes = GB;
    (void)expect_survival("", "has no capacity");
    lose_host(1, 1000);
    (void)expect_survival("", "does not fail over while host two has no capacity");
    x.up[1].memory_free_bytes = x.up[1].memory_bytes;
    assert_string_equal(expect_survival("failing over", "failing over")->promotable, "");
    reports[1].stale = true;
    assert_string_equal(expect_survival("", "only a user")->promotable, "data");
    lose_host(2, 1000);
    assert_string_equal(expect_survival("", "no host that answers has a copy")->promotable, "");
}

static void test_stop_first_does_not_wait_for_a_dead_link(void **state)
{
    (void)state;
    begin(false);
    protect();
    x.app->current->processes[1]->stop_first = true;
    lose_host(1, 0); /* gossip still hears the host */
    reports[entry()->standby - 1].unrenewed = true;
    assert_true(plan());
    reports[entry()->standby - 1].fence = entry()->fence;
    assert_true(plan());
    assert_int_not_equal(entry()->primary, 1);
    x.app->current->processes[0]->waiting = true;
    assert_true(plan());
    x.view.replica_count = 0; /* a host leaves a held slot empty */
    assert_false(plan());
    x.view.boot_ms += APP_HEAL_MS - 1;
    assert_false(plan());
    assert_int_equal(app_held_slots(x.app, NULL, 0), 1);
    x.view.boot_ms++;
    assert_true(plan());
    assert_int_equal(app_held_slots(x.app, NULL, 0), 0);
}

static void test_a_part_replaces_a_dead_primary(void **state)
{
    (void)state;
    begin(true);
    protect();
    x.up[1].memory_bytes = x.up[1].memory_free_bytes = 0;
    fail_over();
    assert_int_equal(entry()->primary, 1);
    x.up[1].memory_bytes = x.up[1].memory_free_bytes = GB;
    reports[1].fence = 0; /* the failover time is not over */
    (void)plan();
    assert_true(entry()->standby_unfit);
    fail_over();
    assert_int_equal(entry()->primary, 2);
}

/* `cause` NULL: an app that links to this one survives. */
static void expect_link(const Fly__V1__AppSurvival *target, const char *cause)
{
    struct app_survival caller = {.pb = FLY__V1__APP_SURVIVAL__INIT};

    caller.pb.survives = true;
    survival_add_link(&caller, x.app, x.app, x.app->name, target);
    assert_int_equal(caller.pb.survives, cause == NULL);
    assert_non_null(strstr(caller.cause, cause != NULL ? cause : ""));
}

static void test_a_link_to_other_data_is_not_synchronous(void **state)
{
    static const Fly__V1__StandbySync states[] = {STANDBY_SYNC(CURRENT), STANDBY_SYNC(STALE),
                                                  STANDBY_SYNC(OFF)};
    Fly__V1__AppSurvival target = FLY__V1__APP_SURVIVAL__INIT;

    (void)state;
    begin(true);
    target.survives = true;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(states); i++) {
        struct app_survival caller = {.pb = FLY__V1__APP_SURVIVAL__INIT, .wants_sync = true};
        caller.pb.sync = STANDBY_SYNC(CURRENT);
        target.sync = states[i];
        survival_add_link(&caller, x.app, x.app, x.app->name, &target);
        assert_int_equal(caller.pb.sync, states[i]);
        assert_int_equal(strstr(caller.note, "--sync") != NULL, states[i] == STANDBY_SYNC(OFF));
    }
}

static void test_a_link_needs_its_target(void **state)
{
    (void)state;
    begin(true);
    expect_link(expect_survival("", "has no standby"), "`flyrpc protect shop`");
    protect();
    expect_link(expect_survival("", NULL), NULL);
    x.up[entry()->standby - 1].cordoned = true;
    expect_link(expect_survival("", "is cordoned"), "it links to shop, which would not survive");
}

static void test_failover_follows_the_quorum(void **state)
{
    (void)state;
    begin(true);
    x.view.has_store = false;
    x.view.store = ENTRY_STORE_ABSENT;
    protect();
    assert_int_equal(entry()->failover_s, 0);
    (void)expect_survival("", "needs a quorum");
    x.view.peers = 3;
    x.view.etcd_peers = 2;
    memcpy(x.view.without_etcd, "two", sizeof "two");
    (void)expect_survival("", "needs etcd, and etcd is missing or disabled on two: `apt install");
    x.view.peers = 2;
    (void)expect_survival("", "three peers with etcd, and etcd is missing");
    x.view.peers = 4;
    x.view.etcd_peers = 3;
    (void)expect_survival("", "see `flyrpc cluster store`");
    x.view.has_store = true;
    x.view.store = ENTRY_STORE_LASTS;
    assert_false(app_is_steady(x.app, &x.view));
    assert_true(plan());
    assert_int_equal(entry()->failover_s, STANDBY_FAILOVER_S);
}

static void test_workers_are_replaced(void **state)
{
    (void)state;
    begin(false);
    const Fly__V1__AppProcess *worker = x.app->current->processes[1];
    assert_int_equal(app_slots(x.app, worker, 1, SLOTS_ACTIVE), 1);
    protect();
    fail_over();
    assert_int_equal(spread()[0], '0');
    assert_int_equal(app_slots(x.app, NULL, 0, SLOTS_ACTIVE), 2);
}

static void test_services_follow_the_volumes(void **state)
{
    static Fly__V1__Service service = FLY__V1__SERVICE__INIT;

    (void)state;
    begin(false);
    protect();
    Fly__V1__AppProcess cache = *x.app->current->processes[1];
    cache.service = &service;
    const uint32_t standby = entry()->standby;
    x.up[standby - 1].millicores_free /= 2; /* the third host has more room */
    x.up[standby - 1].memory_free_bytes /= 2;
    x.app->keepers[0] = x.app->keepers[1] = 1;
    lose_host(1, APP_HEAL_MS);
    assert_int_equal(place_choose(x.app, &x.view, &cache, 1), standby);
}

/* Deploys a second volume, for a process of its own or for `web`. */
static void grow(bool for_web)
{
    begin(false);
    protect();
    prepare_app(!for_web);
    x.web.volumes = both;
    x.web.n_volumes = for_web ? 2 : 1;
    deploy();
    assert_false(app_is_steady(x.app, &x.view));
    reports[0].idle = false;
    (void)plan();
    assert_int_equal(entry()->n_volumes, 1);
    reports[0].idle = true;
    assert_true(plan());
    assert_int_equal(entry()->n_volumes, 2);
    report(1);
    (void)expect_survival("copying", "volume more is being copied");
}

static void test_a_volume_without_a_copy_stays(void **state)
{
    (void)state;
    grow(false);
    fail_over();
    assert_int_equal(entry()->n_volumes, 1);
    assert_int_equal(x.app->current->processes[0]->slice, 2);
    assert_int_equal(x.app->current->processes[1]->slice, 1);

    grow(true);
    fail_over();
    assert_int_equal(entry()->primary, 1);
    assert_string_equal(expect_survival("", "only a user")->promotable, "data");
}

static void test_standbys_join_and_leave(void **state)
{
    (void)state;
    begin(true);
    prepare_action(ACTION(ON), "data");
    expect("the first standby", FLY_OK, NULL);
    prepare_action(ACTION(ON), "more");
    change.interval_ms = 60000;
    expect("a primary that has not reported", FLY_ABORTED, "is being changed");
    report(1);
    expect("the second standby", FLY_OK, NULL);
    assert_int_equal(x.app->n_standbys, 1);
    assert_int_equal(entry()->n_volumes, 2);
    assert_int_equal(entry()->interval_ms, STANDBY_INTERVAL_MS);
    prepare_action(ACTION(OFF), "data");
    expect("one of two", FLY_OK, NULL);
    assert_int_equal(entry()->n_volumes, 1);
    assert_string_equal(entry()->volumes[0], "more");
    assert_int_equal(entry()->standby, 2);
}

static void test_repair(void **state)
{
    (void)state;
    enum { OFF, DEPARTED, DISK_FAILED };
    for (int loss = OFF; loss <= DISK_FAILED; loss++) {
        const int64_t patience_ms = loss == OFF ? STANDBYS_LOST_MS : APP_HEAL_MS;
        begin(true);
        protect();
        x.hosts[1].departed = loss == DEPARTED;
        x.hosts[1].disk_failed = loss == DISK_FAILED;
        lose_host(2, patience_ms - 1);
        (void)plan();
        assert_int_equal(entry()->standby, 2);
        assert_true(standbys_are_steady(x.app, &x.view));
        (void)expect_survival("", loss == DISK_FAILED ? "has a failed disk" : "is unreachable");
        lose_host(2, patience_ms);
        assert_false(standbys_are_steady(x.app, &x.view));
        assert_true(plan());
        assert_int_equal(entry()->standby, 3);
    }
}

static void test_turning_it_off(void **state)
{
    (void)state;
    begin(false);
    protect();
    prepare(CHANGE(COLLABORATORS));
    x.request.add = (char *[]){TEXT("ci")};
    x.request.n_add = 1;
    expect("a collaborator", FLY_OK, NULL);
    x.caller.subject = "ci";
    prepare_protect(false);
    expect("its --off", FLY_PERMISSION_DENIED, "a collaborator cannot");
    prepare_action(ACTION(OFF), "data");
    expect("its standby --off", FLY_PERMISSION_DENIED, "a collaborator cannot");
    prepare_action(ACTION(ON), "data");
    change.no_failover = true;
    expect("its --no-failover", FLY_PERMISSION_DENIED, "a collaborator cannot");
    x.caller.subject = "ada";
    prepare_action(ACTION(OFF), "data");
    expect("the owner's standby --off", FLY_OK, NULL);
    (void)plan();
    assert_int_equal(entry()->standby, 0);
    prepare(CHANGE(START));
    expect("a start", FLY_OK, NULL);
    assert_true(plan());
    assert_int_not_equal(entry()->standby, 0);
    prepare_protect(false);
    expect("the owner's --off", FLY_OK, NULL);
    assert_null(x.app->protection);
    assert_int_equal(entry()->standby, 0);
}

static void test_a_stale_copy_waits_for_a_user(void **state)
{
    (void)state;
    begin(true);
    protection.sync = true;
    protect();
    protection.sync = false;
    reports[0].renewal = STANDBY_RENEWAL(WORKS);
    reports[0].next_stream = 5;
    (void)plan();
    reports[0].next_stream = 0;
    reports[0].stream_live = true;
    reports[0].stream = 4; /* a late report about an earlier stream */
    (void)plan();
    assert_int_equal(expect_survival("copying", "stale")->sync, STANDBY_SYNC(STALE));
    reports[0].stream = reports[entry()->standby - 1].stream = 5;
    (void)plan();
    assert_int_equal(expect_survival("", NULL)->sync, STANDBY_SYNC(CURRENT));

    reports[0].next_stream = 6;
    reports[entry()->standby - 1].stream_silent = true;
    (void)plan();
    fail_over();
    assert_int_equal(entry()->epoch, 1);
    assert_string_equal(expect_survival("", "whose standby was stale")->promotable, "data");
    protection.no_sync = true;
    prepare_protect(true);
    expect("--no-sync without the primary", FLY_FAILED_PRECONDITION, "is unreachable");
    protection.no_sync = false;

    lose_host(entry()->primary, 0); /* gossip hears the host again */
    (void)plan();
    assert_string_equal(expect_survival("", "may still work")->promotable, "");
}

static void test_hiccups_fold_into_one_event(void **state)
{
    (void)state;
    begin(true);
    protection.sync = true;
    protect();
    protection.sync = false;
    const size_t events = x.app->n_history;
    reports[0].renewal = STANDBY_RENEWAL(WORKS);
    reports[0].stream_live = true;
    for (uint64_t stream = 1; stream <= 30; stream++) {
        reports[0].next_stream = reports[0].stream = stream;
        assert_true(plan());
        reports[0].next_stream = 0;
        assert_true(plan());
    }
    assert_int_equal(x.app->n_history, events + 1);
    assert_non_null(strstr(x.app->history[0]->text, "as synchronous (59 changes since "));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_group),
        cmocka_unit_test(test_stop_first_does_not_wait_for_a_dead_link),
        cmocka_unit_test(test_a_part_replaces_a_dead_primary),
        cmocka_unit_test(test_a_link_to_other_data_is_not_synchronous),
        cmocka_unit_test(test_a_link_needs_its_target),
        cmocka_unit_test(test_failover_follows_the_quorum),
        cmocka_unit_test(test_workers_are_replaced),
        cmocka_unit_test(test_services_follow_the_volumes),
        cmocka_unit_test(test_a_volume_without_a_copy_stays),
        cmocka_unit_test(test_standbys_join_and_leave),
        cmocka_unit_test(test_repair),
        cmocka_unit_test(test_hiccups_fold_into_one_event),
        cmocka_unit_test(test_a_stale_copy_waits_for_a_user),
        cmocka_unit_test(test_turning_it_off),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
