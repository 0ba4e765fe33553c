/* Survival as a dry run: quorum, capacity, runtimes, the release and links. */
#include "node/platform/apps/core/place.h"
#include "node/platform/apps/core/standby/hosts.h"
#include "node/platform/apps/core/standby/links.h"
#include "node/platform/apps/core/survival/survival.h"
#include "tests/unit/node/apps/fixture.h"

static struct survival_round cluster;
static struct app_survival survival;
static const Fly__V1__App *others[1]; /* compete for capacity */
static size_t other_count;

static char *python[] = {TEXT("python3")};
static Fly__V1__AppRuntimes needs = FLY__V1__APP_RUNTIMES__INIT;
static Fly__V1__AppRuntimes *needs_list[] = {&needs};
static const Fly__V1__AppReport *all_reports[] = {&x.reports[0], &x.reports[1], &x.reports[2]};

/* Three hosts with etcd. The next deploy puts `web` on host one. */
static void begin(void)
{
    reset();
    other_count = 0;
    x.view.has_store = true;
    x.view.store = ENTRY_STORE_LASTS;
    x.view.peers = x.view.etcd_peers = HOSTS;
    x.view.reports = all_reports;
    x.view.report_count = HOSTS;
}

/* `cause` NULL: the app survives. */
static void expect_survival(const char *cause)
{
    const Fly__V1__App *apps[] = {x.app, others[0]};

    survival_begin(&cluster, apps, 1 + other_count);
    const Fly__V1__AppSurvival *found = survival_judge(&survival, &cluster, x.app, &x.view);
    if (found->survives != (cause == NULL) ||
        (cause != NULL && strstr(found->cause, cause) == NULL)) {
        fail_msg("expected '%s', found '%s'", cause != NULL ? cause : "yes", found->cause);
    }
}

static void need_python(uint32_t reporter)
{
    needs.digest = TEXT("aa");
    needs.programs = python;
    needs.n_programs = 1;
    x.reports[reporter - 1].runtimes = needs_list;
    x.reports[reporter - 1].n_runtimes = 1;
}

static void remove_python(uint32_t slice)
{
    x.up[slice - 1].missing_runtimes = python;
    x.up[slice - 1].n_missing_runtimes = 1;
}

static void test_the_dry_run_changes_nothing(void **state)
{
    (void)state;
    begin();
    deploy();
    expect_survival(NULL);
    assert_string_equal(spread(), "100");
    assert_false(plan());
    lose_host(1, APP_HEAL_MS);
    assert_true(plan());
    assert_string_equal(spread(), "010");
}

static void test_a_replacement_needs_the_quorum(void **state)
{
    (void)state;
    begin();
    deploy();
    lose_host(3, APP_HEAL_MS);
    x.view.store_at_risk = true;
    expect_survival("would end the quorum");
    x.view.has_store = false; /* without etcd, the coordinator needs none */
    x.view.store = ENTRY_STORE_ABSENT;
    expect_survival(NULL);
    lose_host(2, APP_HEAL_MS);
    expect_survival("no other host is reachable");
}

static void test_a_host_that_is_lost_already_counts(void **state)
{
    (void)state;
    begin();
    deploy();
    lose_host(1, 1000);
    expect_survival("no other host that answers has the release");
    x.app->keepers[0] = 3;
    expect_survival(NULL);
    lose_host(3, 1000);
    expect_survival("no other host is reachable");
}

static void test_replicas_on_two_hosts(void **state)
{
    (void)state;
    begin();
    x.web.count = 2;
    x.release.failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_OFF;
    deploy();
    x.view.store_at_risk = true;
    expect_survival(NULL);
    x.vms[1].state = FLY__V1__VM_STATE__VM_STATE_FAILED;
    expect_survival("--failover off");
}

static void test_leases(void **state)
{
    (void)state;
    for (uint32_t count = 1; count <= 2; count++) {
        begin();
        x.web.web = false;
        x.web.count = count;
        x.release.failover = FLY__V1__APP_FAILOVER__APP_FAILOVER_LEASE;
        x.release.failover_s = 15;
        deploy();
        expect_survival(NULL);
        x.view.store_at_risk = true; /* no lease is renewed then, on any host */
        expect_survival("would end the quorum");
        x.view.has_store = false;
        x.view.store = ENTRY_STORE_ABSENT;
        expect_survival(count == 1 ? "failover needs etcd" : NULL);
    }
}

static void test_workers_and_stopped_apps(void **state)
{
    (void)state;
    begin();
    deploy();
    prepare(CHANGE(STOP));
    expect("a stop", FLY_OK, NULL);
    expect_survival(NULL);
    prepare(CHANGE(DEPLOY));
    x.release.n_processes = 2;
    expect("a rollout", FLY_OK, NULL);
    expect_survival(NULL);

    begin();
    x.release.n_processes = 2;
    deploy();
    expect_survival("worker is not replaced automatically");
}

static void test_processes_share_the_capacity(void **state)
{
    (void)state;
    begin();
    x.release.n_processes = 2;
    x.worker.web = true;
    x.up[1].cordoned = x.up[2].cordoned = true;
    deploy();
    assert_string_equal(spread(), "200");
    x.up[1].cordoned = false;
    x.up[1].memory_free_bytes = 2 * GB;
    expect_survival(NULL);
    x.up[1].memory_free_bytes = GB;
    expect_survival("no other host can run worker");
}

static void test_apps_share_the_capacity(void **state)
{
    (void)state;
    begin();
    deploy();
    Fly__V1__App *other = copy_record(x.app);
    others[other_count++] = other;
    x.up[0].memory_free_bytes -= GB;
    x.up[1].memory_free_bytes = x.up[2].memory_free_bytes = GB;
    expect_survival(NULL);
    x.up[2].memory_free_bytes = 0;
    expect_survival("lack the capacity for all apps of host one");
    other->current->processes[0]->web = false; /* it would not be replaced */
    expect_survival(NULL);
    other->current->processes[0]->web = true;
    other->current->processes[0]->memory_bytes = 2 * GB; /* it would fit nowhere */
    expect_survival(NULL);
    fly__v1__app__free_unpacked(other, NULL);
}

static void test_a_successor_needs_the_release(void **state)
{
    (void)state;
    begin();
    deploy();
    x.reports[1].lacks_release = true;
    expect_survival("the release is being copied to two");
    lose_host(2, 1000);
    expect_survival("no other host that answers has the release");
}

static void test_a_successor_needs_the_runtime(void **state)
{
    (void)state;
    begin();
    deploy();
    need_python(2);
    remove_python(2);
    expect_survival(NULL);
    remove_python(3);
    expect_survival("no other host can run web: machine two has no python3");
    lose_host(1, APP_HEAL_MS);
    (void)plan();
    assert_string_equal(spread(), "100");
    x.up[2].n_missing_runtimes = 0;
    assert_true(plan());
    assert_string_equal(spread(), "001");
}

static void test_placement_needs_the_runtime(void **state)
{
    Fly__V1__AppStandby entry = FLY__V1__APP_STANDBY__INIT;

    (void)state;
    begin();
    need_python(1);
    remove_python(1);
    x.web.count = 3;
    deploy();
    assert_int_equal(spread()[0], '0');
    remove_python(2);
    remove_python(3);
    prepare(CHANGE(DEPLOY));
    expect("no host has it", FLY_FAILED_PRECONDITION, "has no python3, which web needs");

    begin();
    give_volume(&x.web);
    deploy();
    need_python(1);
    remove_python(2);
    entry.volumes = data_volume;
    entry.n_volumes = 1;
    entry.primary = 1;
    assert_int_equal(hosts_for_standby(x.app, &x.view, &entry, "")->slice, 3);
    remove_python(3);
    assert_null(hosts_for_standby(x.app, &x.view, &entry, ""));
}

/* --- links --- */

enum { CHAIN = LINKS_REACHED_MAX + 2 };

/* Each app links to the next one. */
static struct chained_app {
    Fly__V1__App app;
    Fly__V1__AppRelease release;
    Fly__V1__AppProcess process;
    Fly__V1__AppProcess *pointer;
    char name[8];
    char *links[2];
} chain[CHAIN];

static const Fly__V1__App *find_in_chain(const void *user, const char *name, const char *owner)
{
    (void)user;
    (void)owner;
    for (size_t i = 0; i < CHAIN; i++) {
        if (strcmp(chain[i].name, name) == 0) {
            return &chain[i].app;
        }
    }
    return NULL;
}

/* The last of the first `count` apps links to the first. */
static void make_ring(unsigned count)
{
    for (unsigned i = 0; i < CHAIN; i++) {
        struct chained_app *c = &chain[i];
        fly__v1__app__init(&c->app);
        fly__v1__app_release__init(&c->release);
        fly__v1__app_process__init(&c->process);
        (void)snprintf(c->name, sizeof c->name, "app%u", i);
        c->app.name = c->name;
        c->app.current = &c->release;
        c->pointer = &c->process;
        c->release.processes = &c->pointer;
        c->release.n_processes = 1;
        c->links[0] = TEXT("absent");
        c->links[1] = chain[(i + 1) % count].name;
        c->process.count = 1;
        c->process.links = c->links;
        c->process.n_links = 2;
    }
}

static void test_links_are_transitive(void **state)
{
    Fly__V1__AppSurvival verdict = FLY__V1__APP_SURVIVAL__INIT;
    struct linked_apps linked;

    (void)state;
    make_ring(3);
    links_follow(&chain[0].app, find_in_chain, NULL, &linked);
    assert_int_equal(linked.count, 2);
    assert_false(linked.incomplete);

    begin();
    deploy();
    expect_survival(NULL);
    verdict.survives = true;
    survival_add_link(&survival, linked.via[0], linked.apps[0], linked.apps[0]->name, &verdict);
    assert_true(survival.pb.survives);
    verdict.survives = false;
    verdict.cause = TEXT("why");
    survival_add_link(&survival, linked.via[1], linked.apps[1], linked.apps[1]->name, &verdict);
    assert_false(survival.pb.survives);
    assert_string_equal(survival.pb.cause,
                        "it links through app1 to app2, which would not survive: why");

    chain[1].process.count = 0;
    links_follow(&chain[0].app, find_in_chain, NULL, &linked);
    assert_int_equal(linked.count, 1);
    make_ring(CHAIN);
    links_follow(&chain[0].app, find_in_chain, NULL, &linked);
    assert_true(linked.incomplete);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_dry_run_changes_nothing),
        cmocka_unit_test(test_a_replacement_needs_the_quorum),
        cmocka_unit_test(test_a_host_that_is_lost_already_counts),
        cmocka_unit_test(test_replicas_on_two_hosts),
        cmocka_unit_test(test_leases),
        cmocka_unit_test(test_workers_and_stopped_apps),
        cmocka_unit_test(test_processes_share_the_capacity),
        cmocka_unit_test(test_apps_share_the_capacity),
        cmocka_unit_test(test_a_successor_needs_the_release),
        cmocka_unit_test(test_a_successor_needs_the_runtime),
        cmocka_unit_test(test_placement_needs_the_runtime),
        cmocka_unit_test(test_links_are_transitive),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
