/* An app and its own database: their relation, their placement, and the group that they share. */
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/unit.h"
#include "node/platform/apps/core/unit_records.h"
#include "tests/unit/node/apps/fixture.h"

#define DATABASE "shop-postgres"

static char *rows[] = {TEXT("rows")};
static char *links[] = {TEXT(DATABASE)};
static uint32_t ports[] = {5432};
static Fly__V1__Service server = FLY__V1__SERVICE__INIT;
static Fly__V1__AppProtection protection = FLY__V1__APP_PROTECTION__INIT;

/* The fixture acts on `x.app`. The other record of the unit waits here. */
static Fly__V1__App *other;
static Fly__V1__App *third; /* NULL: only the app links to the database */
static Fly__V1__StandbyReport reports[HOSTS];
static Fly__V1__StandbyReport *pointers[HOSTS] = {&reports[0], &reports[1], &reports[2]};

static const Fly__V1__App *record_at(const void *unused, size_t index)
{
    static Fly__V1__App absent = FLY__V1__APP__INIT;
    const Fly__V1__App *const all[] = {x.app, other, third};

    (void)unused;
    return all[index] != NULL ? all[index] : &absent;
}

static Fly__V1__App *record(const char *name)
{
    return strcmp(x.app->name, name) == 0 ? x.app : other;
}

static void select_record(const char *name)
{
    if (strcmp(x.app->name, name) != 0) {
        Fly__V1__App *was = x.app;
        x.app = other;
        other = was;
    }
    draft_begin(&x.draft, x.app);
    commit();
    run_slots();
}

static uint32_t host_of(const char *name)
{
    return record(name)->current->processes[0]->slice;
}

/* The group that has the volume, in the record of this app; NULL: there is none. */
static const Fly__V1__AppStandby *group(const char *name, const char *volume)
{
    return groups_cover(record(name), volume) ? groups_entry_of(record(name), volume) : NULL;
}

/* The hosts that are up have complete copies of the selected record's group, and its database runs.
 */
static void report(void)
{
    static Fly__V1__Vm vm = FLY__V1__VM__INIT;
    static Fly__V1__AppReplica replica = FLY__V1__APP_REPLICA__INIT;
    static Fly__V1__AppReplica *replicas[] = {&replica};
    static Fly__V1__AppReport running = FLY__V1__APP_REPORT__INIT;
    static const Fly__V1__AppReport *const all[] = {&running};
    const Fly__V1__AppProcess *p = record(DATABASE)->current->processes[0];
    const Fly__V1__AppStandby *entry = NULL;

    vm.state = FLY__V1__VM_STATE__VM_STATE_STARTED;
    replica.vm = &vm;
    replica.release = p->release;
    replica.digest = p->digest;
    replica.slice = p->slice;
    running.name = TEXT(DATABASE);
    running.replicas = replicas;
    running.n_replicas = x.view.database_report_count = 1;
    x.view.database_reports = all;
    for (size_t i = 0; i < x.app->n_standbys; i++) {
        entry = x.app->standbys[i]->standby != 0 ? x.app->standbys[i] : entry;
    }
    for (uint32_t i = 0; i < HOSTS; i++) {
        x.reports[i].n_standbys = 0;
        if (entry == NULL || (i + 1 != entry->primary && i + 1 != entry->standby)) {
            continue;
        }
        fly__v1__standby_report__init(&reports[i]);
        reports[i].id = entry->id;
        reports[i].epoch = entry->epoch;
        reports[i].primary = entry->primary;
        reports[i].volumes = entry->volumes;
        reports[i].n_volumes = entry->n_volumes;
        reports[i].idle = reports[i].tracked = i + 1 == entry->primary;
        reports[i].lease_s = reports[i].idle ? entry->failover_s : 0;
        reports[i].time_ms = reports[i].idle ? 0 : 1;
        reports[i].fence = entry->fence;
        x.reports[i].standbys = &pointers[i];
        x.reports[i].n_standbys = 1;
    }
}

/* Takes one step. No step may leave a volume in two groups that hosts act on. */
static bool step(const char *name)
{
    select_record(name);
    report();
    const bool changed = plan();
    const Fly__V1__AppStandby *own = group(DATABASE, "rows");
    assert_false(own != NULL && !unit_is_mirror(own) && group("shop", "rows") != NULL);
    return changed;
}

static void settle(void)
{
    for (int steps = 0; step("shop") || step(DATABASE); steps++) {
        assert_true(steps < 30);
    }
}

static void change(const char *name, Fly__V1__AppChange kind, Fly__V1__AppProtection *given)
{
    select_record(name);
    report();
    prepare(kind);
    x.request.protection = given;
    expect(name, FLY_OK, NULL);
}

static void deploy_app(bool has_volume, size_t link_count)
{
    prepare(CHANGE(DEPLOY));
    x.web.volumes = data_volume;
    x.web.n_volumes = has_volume ? 1 : 0;
    x.web.links = links;
    x.web.n_links = link_count;
    deploy();
}

/* The app is on host three, which placement would otherwise choose last. */
static void begin(bool has_volume)
{
    Fly__V1__App empty = FLY__V1__APP__INIT;

    fly__v1__app__free_unpacked(other, NULL);
    fly__v1__app__free_unpacked(third, NULL);
    other = third = NULL;
    reset();
    x.view.has_store = true;
    x.view.store = ENTRY_STORE_LASTS;
    x.view.catalog = (struct app_catalog){record_at, NULL, 3};
    x.up[0].cordoned = x.up[1].cordoned = true;
    deploy_app(has_volume, 0);
    x.up[0].cordoned = x.up[1].cordoned = false;

    empty.name = TEXT(DATABASE);
    empty.owner = TEXT("ada");
    other = copy_record(&empty);
    select_record(DATABASE);
    prepare(CHANGE(DEPLOY));
    server.app = TEXT(DATABASE);
    server.process = x.web.name = TEXT("postgres");
    server.link_ports = ports;
    server.n_link_ports = 1;
    x.web.service = &server;
    x.web.volumes = rows;
    x.web.n_volumes = 1;
    x.view.beside = "shop";
    x.request.name = TEXT(DATABASE);
    deploy();
    x.view.beside = NULL;
    select_record("shop");
    deploy_app(has_volume, 1);
}

static void begin_protected(bool has_volume)
{
    begin(has_volume);
    change("shop", CHANGE(PROTECT), &protection);
    settle();
}

static void add_second_user(const char *owner)
{
    Fly__V1__App app = *record("shop");

    app.name = TEXT("admin");
    app.owner = TEXT(owner);
    app.n_standbys = 0;
    fly__v1__app__free_unpacked(third, NULL);
    third = copy_record(&app);
}

static void test_relation(void **state)
{
    struct app_databases found;

    (void)state;
    begin(false);
    assert_int_equal(host_of(DATABASE), 3);
    assert_string_equal(spread(), "001");
    assert_null(databases_kind(record("shop")));
    add_second_user("bob");
    assert_ptr_equal(databases_owner(&x.view.catalog, record(DATABASE)), record("shop"));
    add_second_user("ada");
    assert_null(databases_owner(&x.view.catalog, record(DATABASE)));
    databases_of_app(&x.view.catalog, record("shop"), &found);
    assert_int_equal(found.own.count, 0);
    assert_true(database_list_has(&found.shared, DATABASE));
}

static void test_an_upgrade_protects_nothing(void **state)
{
    (void)state;
    begin(true);
    change("shop", CHANGE(PROTECT), &protection);
    x.app->protection->with_databases = false; /* as stored before 0.15.0 */
    settle();
    assert_null(group(DATABASE, "rows"));
    assert_int_equal(group("shop", "data")->n_volumes, 1);
    change("shop", CHANGE(PROTECT), &protection);
    settle();
    assert_int_equal(group("shop", "data")->n_volumes, 2);
}

static void expect_times(const char *app, uint32_t takeover_s, uint32_t failover_s)
{
    assert_true(group(app, "rows")->sync);
    assert_int_equal(record(app)->protection->takeover_s, takeover_s);
    assert_int_equal(record(app)->protection->failover_s, failover_s);
    assert_int_equal(group(app, "rows")->failover_s, failover_s);
}

static void test_an_app_inherits_the_times_of_its_database(void **state)
{
    static const struct {
        uint32_t given_takeover_s, given_failover_s, takeover_s, failover_s;
    } cases[] = {{0, 0, 10, 20}, {5, 0, 5, 20}, {0, 60, 10, 60}, {0, 12, 6, 12}};
    Fly__V1__AppProtection synchronous = FLY__V1__APP_PROTECTION__INIT;
    Fly__V1__AppProtection given = FLY__V1__APP_PROTECTION__INIT;

    (void)state;
    synchronous.sync = true;
    synchronous.takeover_s = 10;
    synchronous.failover_s = 20;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin(true);
        change(DATABASE, CHANGE(PROTECT), &synchronous);
        settle();
        given.takeover_s = cases[i].given_takeover_s;
        given.failover_s = cases[i].given_failover_s;
        change("shop", CHANGE(PROTECT), &given);
        settle();
        expect_times("shop", cases[i].takeover_s, cases[i].failover_s);
    }
}

static void test_a_database_stays_synchronous(void **state)
{
    Fly__V1__AppProtection synchronous = FLY__V1__APP_PROTECTION__INIT;
    Fly__V1__AppProtection asynchronous = FLY__V1__APP_PROTECTION__INIT;

    (void)state;
    synchronous.sync = asynchronous.no_sync = true;
    synchronous.takeover_s = 10;
    synchronous.failover_s = 20;
    begin(true);
    add_second_user("ada");
    change(DATABASE, CHANGE(PROTECT), &synchronous);
    change("shop", CHANGE(PROTECT), &protection);
    settle();
    assert_true(group(DATABASE, "rows")->sync);
    assert_false(group("shop", "data")->sync);

    add_second_user("bob"); /* the database is no longer shared */
    (void)step(DATABASE);
    settle();
    assert_ptr_equal(group("shop", "rows"), group("shop", "data"));
    expect_times("shop", 10, 20);

    change("shop", CHANGE(PROTECT), &asynchronous);
    settle();
    assert_false(group("shop", "rows")->sync);
}

static void test_a_shared_database_stays_synchronous(void **state)
{
    Fly__V1__AppProtection synchronous = FLY__V1__APP_PROTECTION__INIT;

    (void)state;
    synchronous.sync = true;
    synchronous.takeover_s = 10;
    synchronous.failover_s = 20;
    begin(true);
    change(DATABASE, CHANGE(PROTECT), &protection);
    assert_true(unit_records_matter(record(DATABASE)));
    change("shop", CHANGE(PROTECT), &protection);
    settle();
    select_record(DATABASE);
    prepare(CHANGE(PROTECT));
    x.request.protection = &synchronous;
    expect("--sync in the app's group", FLY_FAILED_PRECONDITION, "protect shop --sync");

    change("shop", CHANGE(PROTECT), &synchronous);
    settle();
    add_second_user("ada");
    while (step("shop")) {
    }
    assert_non_null(group("shop", "rows")); /* until the database has the setting */
    settle();
    assert_false(unit_is_mirror(group(DATABASE, "rows")));
    expect_times(DATABASE, 10, 20);
}

static void test_one_failover(void **state)
{
    (void)state;
    begin_protected(true);
    assert_ptr_equal(group("shop", "rows"), group("shop", "data"));
    assert_true(unit_is_mirror(group(DATABASE, "rows")));
    assert_true(group(DATABASE, "rows")->armed);
    assert_true(app_is_steady(x.app, &x.view) && app_is_steady(other, &x.view));
    const uint32_t standby = group("shop", "rows")->standby;
    lose_host(3, APP_HEAL_MS);
    while (step(DATABASE)) {
    }
    assert_int_equal(host_of(DATABASE), 3); /* a mirror promotes nothing */
    settle();
    assert_int_equal(host_of("shop"), standby);
    assert_int_equal(host_of(DATABASE), standby);
    assert_false(unit_awaits_members(group("shop", "rows")));
}

/* The app's record is then the only one that knows where the database's volume is. */
static void test_the_app_ends_before_the_database_has_followed(void **state)
{
    (void)state;
    begin_protected(false);
    const uint32_t standby = group("shop", "rows")->standby;
    lose_host(3, APP_HEAL_MS);
    while (step("shop")) {
    }
    assert_int_equal(host_of(DATABASE), 3);
    change("shop", CHANGE(DESTROY), NULL);
    while (step("shop")) {
    }
    assert_false(app_is_steady(record(DATABASE), &x.view));
    settle();
    assert_int_equal(host_of(DATABASE), standby);
    assert_int_equal(record(DATABASE)->n_standbys, 0);
    assert_int_equal(record("shop")->standbys[0]->n_members, 0);
}

static void test_separate_protection(void **state)
{
    (void)state;
    begin(true);
    change(DATABASE, CHANGE(PROTECT), &protection);
    change("shop", CHANGE(PROTECT), &protection);
    settle();
    assert_int_equal(group("shop", "data")->n_volumes, 2);
    change("shop", CHANGE(PROTECT), NULL);
    settle();
    assert_null(group("shop", "data"));
    assert_false(unit_is_mirror(group(DATABASE, "rows")));

    begin(false); /* without another volume, nothing is gained by joining */
    change(DATABASE, CHANGE(PROTECT), &protection);
    change("shop", CHANGE(PROTECT), &protection);
    settle();
    assert_int_equal(record("shop")->n_standbys, 0);
    assert_false(unit_is_mirror(group(DATABASE, "rows")));
}

static void test_leaving(void **state)
{
    (void)state;
    begin_protected(true);
    add_second_user("ada");
    settle();
    assert_int_equal(group("shop", "data")->n_volumes, 1);
    assert_non_null(record(DATABASE)->protection);
    assert_false(unit_is_mirror(group(DATABASE, "rows")));

    begin_protected(true);
    select_record("shop");
    deploy_app(true, 0);
    settle();
    assert_null(group("shop", "rows"));
    assert_null(group(DATABASE, "rows"));
    assert_null(record(DATABASE)->protection);
}

static int free_records(void **state)
{
    fly__v1__app__free_unpacked(other, NULL);
    fly__v1__app__free_unpacked(third, NULL);
    return free_fixture(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_relation),
        cmocka_unit_test(test_an_upgrade_protects_nothing),
        cmocka_unit_test(test_an_app_inherits_the_times_of_its_database),
        cmocka_unit_test(test_a_database_stays_synchronous),
        cmocka_unit_test(test_a_shared_database_stays_synchronous),
        cmocka_unit_test(test_one_failover),
        cmocka_unit_test(test_the_app_ends_before_the_database_has_followed),
        cmocka_unit_test(test_separate_protection),
        cmocka_unit_test(test_leaving),
    };
    return cmocka_run_group_tests(tests, NULL, free_records);
}
