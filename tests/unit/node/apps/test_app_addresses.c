/* apps: the addresses of the names of processes, and replicas that lack their own address. */
#include "node/platform/apps/core/addresses.h"
#include "node/platform/apps/core/decide/host.h"
#include "tests/unit/node/apps/fixture.h"

static struct address_holders holders;

/* Another app, with one address. */
static Fly__V1__AppRelease other_release;
static Fly__V1__AppProcessAddress other_address = {.process = TEXT("web")};
static Fly__V1__App other = {.owner = TEXT("eve"),
                             .current = &other_release,
                             .n_addresses = 1,
                             .addresses = (Fly__V1__AppProcessAddress *[]){&other_address}};

static void begin(void)
{
    reset();
    other.name = TEXT("wiki");
    other_address.offset = 0;
}

static void list_others(void)
{
    memset(&holders, 0, sizeof holders);
    addresses_add_holder(&holders, &other);
}

static void prepare_deploy(size_t processes, uint32_t subnet)
{
    prepare(CHANGE(DEPLOY));
    x.release.n_processes = processes;
    x.web.subnet = x.worker.subnet = subnet;
    list_others();
}

/* Submits the prepared deploy, with the other apps in `holders`. */
static void start_rollout(void)
{
    assert_true(submit());
    begin_draft();
    addresses_assign(&holders, &x.draft);
    commit();
    run_slots();
}

static void finish_rollout(void)
{
    begin_draft();
    rollout_succeed(&x.draft, &x.view);
    commit();
    run_slots();
}

static void deploy_routed(size_t processes)
{
    prepare_deploy(processes, PRIVATE_SUBNET);
    start_rollout();
    finish_rollout();
}

static uint32_t address_of(const Fly__V1__App *app, const char *process)
{
    list_others();
    addresses_add_holder(&holders, x.app);
    return addresses_find(&holders, app, process);
}

static void test_an_address_lasts_as_long_as_its_process(void **state)
{
    static const struct {
        const char *what;
        size_t processes;
        uint32_t subnet;
        size_t addresses;
    } rows[] = {
        {"the first deploy", 1, PRIVATE_SUBNET, 1},
        {"another process", 2, PRIVATE_SUBNET, 2},
        {"the rollout that removes it", 1, PRIVATE_SUBNET, 2},
        {"the next one", 1, PRIVATE_SUBNET, 1},
        {"the switch to the relays", 1, 0, 1},
        {"a relayed app", 1, 0, 0},
    };

    (void)state;
    begin();
    deploy_routed(1);
    other_address.offset = address_of(x.app, "web") - PRIVATE_SUBNET;
    assert_in_range(other_address.offset, PRIVATE_NAMES_FIRST, PRIVATE_REPLICAS_FIRST - 1);
    reset(); /* the first choice is taken only at first, so a fresh choice would differ later */
    uint32_t web = 0;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        prepare_deploy(rows[i].processes, rows[i].subnet);
        start_rollout();
        web = i == 0 ? address_of(x.app, "web") : web;
        if (x.app->n_addresses != rows[i].addresses || web == 0 ||
            web == PRIVATE_SUBNET + other_address.offset || address_of(x.app, "worker") == web ||
            address_of(x.app, "web") != (rows[i].addresses > 0 ? web : 0)) {
            fail_msg("%s", rows[i].what);
        }
        other_address.offset = 0;
        finish_rollout();
    }
}

static void test_two_apps_have_one_address(void **state)
{
    static const struct {
        const char *what;
        const char *owner, *name; /* of the other app */
        bool destroyed;           /* ada's shop was, before the other app got the address */
        bool keeps;
    } rows[] = {
        {"after a partition, the first name keeps it", "eve", "wiki", false, true},
        {"and the other one gets a new address", "eve", "blog", false, false},
        {"the owner decides between equal names", "abe", "shop", false, false},
        {"a destroyed app takes no address back from another", "eve", "wiki", true, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        begin();
        deploy_routed(1);
        const uint32_t shared = address_of(x.app, "web");
        if (rows[i].destroyed) {
            prepare(CHANGE(DESTROY));
            assert_true(submit());
        }
        other.owner = TEXT(rows[i].owner);
        other.name = TEXT(rows[i].name);
        other_address.offset = shared - PRIVATE_SUBNET;
        assert_int_equal(address_of(x.app, "web"), rows[i].keeps ? shared : 0);
        deploy_routed(1);
        if (address_of(x.app, "web") == 0 ||
            (address_of(x.app, "web") == shared) != rows[i].keeps ||
            address_of(&other, "web") != (rows[i].keeps ? 0 : shared)) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_a_destroyed_app_gets_a_free_address_back(void **state)
{
    (void)state;
    begin();
    deploy_routed(1);
    x.app->addresses[0]->offset = 77;
    prepare(CHANGE(DESTROY));
    assert_true(submit());
    assert_int_equal(address_of(x.app, "web"), 0);
    deploy_routed(1);
    assert_int_equal(address_of(x.app, "web"), PRIVATE_SUBNET + 77);
}

static void test_the_last_address(void **state)
{
    static const uint32_t offsets[] = {PRIVATE_NAMES_FIRST, PRIVATE_REPLICAS_FIRST - 1};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(offsets); i++) {
        begin();
        prepare_deploy(2, PRIVATE_SUBNET);
        for (uint32_t k = PRIVATE_NAMES_FIRST; k < PRIVATE_REPLICAS_FIRST; k++) {
            holders.of[k] = k != offsets[i] ? &other : NULL;
        }
        start_rollout();
        assert_int_equal(address_of(x.app, "web"), PRIVATE_SUBNET + offsets[i]);
        assert_int_equal(address_of(x.app, "worker"), 0);
    }
}

/* One such entry in a plan would make the agent refuse the rules of all users. */
static void test_a_bad_entry_gives_no_address(void **state)
{
    static const uint32_t offsets[] = {1, PRIVATE_REPLICAS_FIRST, UINT32_MAX, 77};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(offsets); i++) {
        begin();
        deploy_routed(2);
        x.app->addresses[0]->offset = 77;
        x.app->addresses[1]->offset = offsets[i];
        assert_int_equal(address_of(x.app, "worker"), 0);
        deploy_routed(2);
        assert_int_equal(address_of(x.app, "web"), PRIVATE_SUBNET + 77);
        assert_int_not_equal(address_of(x.app, "worker"), 0);
    }
}

/* --- replicas --- */

static enum app_stock stored(void *user, const Fly__V1__AppProcess *p)
{
    (void)user;
    (void)p;
    return APP_STOCK_STORED;
}

static bool is_outranked(const void *network, const Fly__V1__AppReplica *replica)
{
    return replica == network;
}

/* The actions of the replica's host: d destroys, l launches, s stops, and ? is any other. */
static const char *step(const Fly__V1__AppReplica *outranked, bool standby)
{
    static char text[APP_ACTIONS_MAX + 1];
    static struct app_actions actions;
    const struct app_share share = {.app = x.app,
                                    .slice = x.app->slots[0]->slice,
                                    .replicas = x.replica_pointers,
                                    .replica_count = x.view.replica_count,
                                    .standby = standby,
                                    .millicores_free = 2 * MILLICORES,
                                    .memory_free_bytes = 2 * GB,
                                    .stock = stored,
                                    .lacks_address = is_outranked,
                                    .network = outranked};

    app_host_step(&share, &actions);
    memset(text, 0, sizeof text);
    for (size_t i = 0; i < actions.count; i++) {
        const enum app_action_kind kind = actions.list[i].kind;
        text[i] = kind == APP_DESTROY  ? 'd'
                  : kind == APP_LAUNCH ? 'l'
                  : kind == APP_STOP   ? 's'
                                       : '?';
    }
    return text;
}

static void test_a_host_replaces_a_replica_that_lacks_its_address(void **state)
{
    static const struct {
        const char *what;
        const char *actions;
        bool owns, relayed, standby, volume, exited, stopped;
    } rows[] = {
        {"the successor starts at once", "dl", .owns = false},
        {"a replica with a volume stops first", "s", .volume = true},
        {"and is then destroyed", "d", .volume = true, .exited = true, .stopped = true},
        {"the replica has its address", "", .owns = true},
        {"a relayed replica needs none", "", .relayed = true},
        {"the host is absent", "", .standby = true},
        {"a finished program does not run again", "", .exited = true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        begin();
        prepare_deploy(1, rows[i].relayed ? 0 : PRIVATE_SUBNET);
        if (rows[i].volume) {
            give_volume(&x.web);
        }
        deploy();
        if (rows[i].exited) {
            x.vms[0].state = FLY__V1__VM_STATE__VM_STATE_STOPPED;
        }
        if (rows[i].stopped) {
            x.vms[0].want = FLY__V1__VM_WANT__VM_WANT_STOP;
        }
        const char *actions = step(rows[i].owns ? NULL : &x.replicas[0], rows[i].standby);
        if (strcmp(actions, rows[i].actions) != 0) {
            fail_msg("%s: '%s'", rows[i].what, actions);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_address_lasts_as_long_as_its_process),
        cmocka_unit_test(test_two_apps_have_one_address),
        cmocka_unit_test(test_a_destroyed_app_gets_a_free_address_back),
        cmocka_unit_test(test_the_last_address),
        cmocka_unit_test(test_a_bad_entry_gives_no_address),
        cmocka_unit_test(test_a_host_replaces_a_replica_that_lacks_its_address),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
