/* app_plan: the cases that the simulator does not model, or reaches only rarely. */
#include "tests/unit/node/apps/fixture.h"

#define FAILOVER(name) FLY__V1__APP_FAILOVER__APP_FAILOVER_##name

static void test_forgotten_host(void **state)
{
    static const struct {
        const char *what;
        Fly__V1__AppFailover failover;
        bool web;
        bool volume;
        const char *spread;
    } cases[] = {
        {"a site", FAILOVER(DEFAULT), true, false, "010"},
        {"a worker", FAILOVER(DEFAULT), false, false, "010"},
        {"a replica with a lease", FAILOVER(LEASE), true, false, "010"},
        {"failover is off", FAILOVER(OFF), true, false, "100"},
        {"a replica with a volume", FAILOVER(DEFAULT), true, true, "100"},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        x.release.failover = cases[i].failover;
        x.release.failover_s = 60;
        x.web.web = cases[i].web;
        if (cases[i].volume) {
            give_volume(&x.web);
        }
        deploy();
        assert_string_equal(spread(), "100");
        lose_host(1, 1000);
        x.hosts[0].forgotten = true;
        (void)plan();
        if (strcmp(spread(), cases[i].spread) != 0 || !app_is_steady(x.app, &x.view)) {
            fail_msg("%s: %s", cases[i].what, spread());
        }
    }
}

static void test_healing_respects_regions_and_cordons(void **state)
{
    (void)state;
    reset();
    x.release.region = TEXT("SIN");
    deploy();
    lose_host(1, APP_HEAL_MS);
    x.up[1].cordoned = true;
    (void)plan();
    assert_string_equal(spread(), "100");
    x.up[1].cordoned = false;
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

static void test_drain_does_not_wait_for_a_stopped_replica(void **state)
{
    (void)state;
    reset();
    x.web.count = 2;
    deploy();
    prepare(CHANGE(MOVE));
    x.request.slice = 1;
    assert_true(submit());
    assert_string_equal(spread(), "011");
    x.vms[1].state = FLY__V1__VM_STATE__VM_STATE_STOPPED;
    x.vms[1].want = FLY__V1__VM_WANT__VM_WANT_STOP;
    x.vms[2].state = FLY__V1__VM_STATE__VM_STATE_CREATING;
    assert_false(plan());
    x.vms[2].state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    assert_true(plan());
    assert_int_equal(app_slots(x.app, NULL, 1, SLOTS_ALL), 0);
}

/* One second passes between two looks. */
static bool look(int64_t age_ms)
{
    x.view.boot_ms += 1000;
    x.view.age_ms = age_ms;
    (void)plan();
    return x.app->rollout == NULL;
}

static void test_old_reports_do_not_prove_health(void **state)
{
    (void)state;
    reset();
    assert_true(submit());
    assert_false(look(0));
    assert_false(look(900));
    assert_true(look(0));
    assert_int_equal(x.app->current->number, 1);
}

static void test_no_success_while_slots_move(void **state)
{
    (void)state;
    reset();
    assert_true(submit());
    assert_false(look(0));
    x.replicas[0].slice = 2; /* left from an earlier placement, and about to be stopped */
    lose_host(1, 5000);
    assert_false(look(0));
    assert_string_equal(spread(), "010");
    assert_true(look(0));
}

static void test_an_unmanaged_record_without_replicas(void **state)
{
    static const struct {
        const char *what;
        uint32_t count;
        bool survives;
    } cases[] = {
        {"the replicas are gone", 1, false},
        {"the app was scaled to 0", 0, true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        reset();
        x.web.count = cases[i].count;
        deploy();
        x.app->unmanaged = true;
        x.view.replica_count = 0;
        assert_false(plan());
        x.view.boot_ms += 10000;
        if (!plan() || app_has_release(x.app) != cases[i].survives) {
            fail_msg("%s", cases[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_forgotten_host),
        cmocka_unit_test(test_healing_respects_regions_and_cordons),
        cmocka_unit_test(test_drain_does_not_wait_for_a_stopped_replica),
        cmocka_unit_test(test_old_reports_do_not_prove_health),
        cmocka_unit_test(test_no_success_while_slots_move),
        cmocka_unit_test(test_an_unmanaged_record_without_replicas),
    };
    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
