/* tunnel: the names of single replicas, the addresses of names, and the names of addresses. */
#include "node/platform/net/tunnel/choose.h"
#include "node/platform/net/tunnel/replicas.h"
#include "tests/unit/node/net/network_fixture.h"

enum { NONE = -1, WEB_1, WEB_2, DB, CDN, API, WIKI, VMS };

static struct app *shop;
static struct app *api;
static struct process *of[VMS];
static uint64_t ids[VMS];

static void make_world(void)
{
    reset();
    shop = add_app("ann", "shop");
    api = add_app("ann", "api");
    of[WEB_1] = of[WEB_2] = join(join(add_process(shop, CURRENT, "web"), "lan"), "front");
    of[DB] = join(add_process(shop, CURRENT, "db"), "lan");
    of[CDN] = join(add_process(shop, CURRENT, "cdn"), "front");
    of[API] = add_process(api, CURRENT, "main");
    of[WIKI] = join(add_process(add_app("eve", "wiki"), CURRENT, "app"), "lan");
    of[WEB_1]->pb.count = 2;
    give_alias(of[DB], "nas.lan");
    link_to(of[CDN], "api");
    for (int i = 0; i < VMS; i++) {
        ids[i] = run(of[i], 1);
    }
}

static void test_names(void **state)
{
    static const struct {
        const char *what;
        int asker;
        const char *name; /* NULL: the id of `whose` */
        int whose;
        int reached;
        bool stable; /* the address is that of the process's name */
    } rows[] = {
        {"the oldest replica", DB, "shop-web-1", NONE, WEB_1, false},
        {"the next one", DB, "shop-web-2", NONE, WEB_2, false},
        {"with the network", DB, "shop-web-2.lan", NONE, WEB_2, false},
        {"with a network that the asker lacks", DB, "shop-web-2.front", NONE, NONE, false},
        {"a number beyond the count", DB, "shop-web-3", NONE, NONE, false},
        {"a leading zero", DB, "shop-web-01", NONE, NONE, false},
        {"a number that wraps around", DB, "shop-web-4294967297", NONE, NONE, false},
        {"no number", DB, "shop-web-", NONE, NONE, false},
        {"the only replica, with the network", WEB_1, "shop-db-1.lan", NONE, DB, false},
        {"no common network", CDN, "shop-db-1.front", NONE, NONE, false},
        {"another user's replica", WIKI, "shop-web-1", NONE, NONE, false},
        {"a service", WEB_1, "db", NONE, DB, true},
        {"a service with the network", WEB_1, "db.lan", NONE, DB, true},
        {"an alias that ends like a network", WEB_1, "nas.lan", NONE, DB, true},
        {"a link", CDN, "api", NONE, API, true},
        {"an id", WEB_1, NULL, DB, DB, false},
        {"an id in a linked app", CDN, NULL, API, API, false},
        {"an id in another app", DB, NULL, API, NONE, false},
        {"an id outside the asker's networks", CDN, NULL, DB, NONE, false},
        {"another user's id", WIKI, NULL, DB, NONE, false},
    };
    uint32_t addresses[LINK_ADDRESSES_MAX];
    char id[VMID_TEXT_SIZE];
    struct fly_error error;

    (void)state;
    make_world();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const int to = rows[i].reached;
        vmid_format(rows[i].whose != NONE ? ids[rows[i].whose] : 0, id);
        const struct tunnel_wish wish =
            wish_of(of[rows[i].asker], rows[i].name != NULL ? rows[i].name : id, "");
        const struct named_vm *vm = tunnel_choose(&view, &wish, 0, &error);
        if ((vm != NULL ? vm->id : 0) != (to != NONE ? ids[to] : 0) ||
            tunnel_knows(&view, &wish) != (to != NONE) ||
            tunnel_addresses(&view, &wish, addresses) != (to != NONE) ||
            (to != NONE &&
             addresses[0] != (rows[i].stable ? name_address(of[to]->app, of[to]->pb.name)
                                             : private_address(ids[to])))) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static const char *reverse(int asker, uint32_t address)
{
    static char name[REPLICA_NAME_SIZE];
    const struct tunnel_wish wish = wish_of(of[asker], "", "");

    return replicas_name_address(&view, &wish, address, name) ? name : "";
}

static void test_reverse_names(void **state)
{
    static const struct {
        int asker;
        int target;
        const char *replica; /* NULL: its id */
        const char *process;
    } rows[] = {
        {DB, WEB_2, "shop-web-2.lan", "web"},
        {CDN, WEB_1, "shop-web-1.front", "web"},
        {WEB_1, DB, "shop-db-1.lan", "db"},
        {CDN, API, NULL, "main.process.api.internal"},
        {CDN, DB, "", ""},
        {WIKI, DB, "", ""},
    };
    char id[VMID_TEXT_SIZE];

    (void)state;
    make_world();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct process *p = of[rows[i].target];
        vmid_format(ids[rows[i].target], id);
        assert_string_equal(reverse(rows[i].asker, private_address(ids[rows[i].target])),
                            rows[i].replica != NULL ? rows[i].replica : id);
        assert_string_equal(reverse(rows[i].asker, name_address(p->app, p->pb.name)),
                            rows[i].process);
    }
    assert_string_equal(reverse(DB, PRIVATE_GATEWAY), "");
    assert_string_equal(reverse(DB, PRIVATE_SUBNET - 1), "");

    api->addresses[0].offset = name_address(shop, "web") - PRIVATE_SUBNET; /* api sorts first */
    assert_string_equal(reverse(CDN, name_address(shop, "web")), "main.process.api.internal");
}

static size_t address_count(int asker, const char *name)
{
    const struct tunnel_wish wish = wish_of(of[asker], name, "");
    uint32_t addresses[LINK_ADDRESSES_MAX];

    assert_true(tunnel_knows(&view, &wish));
    return tunnel_addresses(&view, &wish, addresses);
}

enum change { ALIKE, RELAYED, RENAMED, OTHER_NETWORK, ASKER_DESTROYED, UNMANAGED, NO_ADDRESS };

static void change(enum change how)
{
    switch (how) {
    case ALIKE:
    case RELAYED:
        add_process(api, NEXT, "main")->pb.subnet = how == ALIKE ? PRIVATE_SUBNET : 0;
        break;
    case RENAMED:
        (void)add_process(api, NEXT, "server");
        break;
    case OTHER_NETWORK:
        (void)join(add_process(api, NEXT, "main"), "private");
        break;
    case ASKER_DESTROYED:
        shop->pb.current = NULL;
        break;
    case UNMANAGED:
        api->pb.unmanaged = true;
        break;
    case NO_ADDRESS:
        api->pb.n_addresses = 0;
        break;
    }
}

static void test_keepers_relay_what_the_router_cannot_carry(void **state)
{
    static const struct {
        const char *what;
        enum change change;
        size_t addresses;
    } rows[] = {
        {"an ordinary rollout", ALIKE, 1},
        {"a switch to the relays", RELAYED, 0},
        {"the main process gets another name", RENAMED, 0},
        {"the asker reaches only one version", OTHER_NETWORK, 0},
        {"a destroyed app finishes its requests", ASKER_DESTROYED, 0},
        {"the record is unmanaged", UNMANAGED, 0},
        {"no address was left", NO_ADDRESS, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        make_world();
        change(rows[i].change);
        if (address_count(CDN, "api") != rows[i].addresses) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_a_release_command_is_relayed(void **state)
{
    char id[VMID_TEXT_SIZE];

    (void)state;
    make_world();
    change(ALIKE);
    vmid_format(run(add_command(api), 1), id);
    assert_int_equal(address_count(API, id), 0);
}

static void test_services_share_an_alias(void **state)
{
    static char process_names[LINK_ADDRESSES_MAX + 1][2];

    (void)state;
    make_world();
    for (size_t i = 0; i <= LINK_ADDRESSES_MAX; i++) {
        process_names[i][0] = (char)('a' + i);
        give_alias(join(add_process(shop, CURRENT, process_names[i]), "lan"), "pool");
        assert_int_equal(address_count(DB, "pool"), i < LINK_ADDRESSES_MAX ? i + 1 : 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_reverse_names),
        cmocka_unit_test(test_keepers_relay_what_the_router_cannot_carry),
        cmocka_unit_test(test_a_release_command_is_relayed),
        cmocka_unit_test(test_services_share_an_alias),
    };

    return cmocka_run_group_tests(tests, NULL, free_fixture);
}
