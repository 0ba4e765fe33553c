/* router_plan: the router allows exactly what the relays allow. */
#include "node/platform/apps/core/record.h"
#include "node/platform/net/private/router_plan.h"
#include "node/platform/net/tunnel/choose.h"
#include "node/platform/runtime/agent/network/rules.h"
#include "tests/unit/node/net/network_fixture.h"

enum { HERE = 1, WORLDS = 120, REPLICAS_MAX = APPS * PROCESSES };

static bool is_lost(const void *user, uint32_t tag)
{
    (void)user;
    return tag == world.absent_host;
}

static Fly__V1__NetworkPlan *plan;

static void make_plan(void)
{
    const struct router_view v = {&view, &world.owners, HERE, is_lost, NULL};

    (void)owners_update(&world.owners, &view, HERE, 1000);
    fly__v1__network_plan__free_unpacked(plan, NULL);
    plan = router_plan_make(&v);
    assert_true(rules_plan_valid(plan));
}

static bool includes(const uint32_t *list, size_t count, uint32_t value)
{
    for (size_t i = 0; i < count; i++) {
        if (list[i] == value) {
            return true;
        }
    }
    return false;
}

static const Fly__V1__NetworkCallers *callers_of(uint64_t vm)
{
    for (size_t i = 0; i < plan->n_callers; i++) {
        if (includes(plan->callers[i]->addresses, plan->callers[i]->n_addresses,
                     private_address(vm))) {
            return plan->callers[i];
        }
    }
    return NULL;
}

static const Fly__V1__NetworkGroup *group_at(uint32_t address)
{
    for (size_t i = 0; i < plan->n_groups; i++) {
        if (plan->groups[i]->address == address) {
            return plan->groups[i];
        }
    }
    return NULL;
}

static bool router_allows(uint64_t from, uint32_t to, uint32_t port, bool udp)
{
    const Fly__V1__NetworkCallers *c = callers_of(from);

    for (uint32_t group = 0; c != NULL && group < plan->n_groups; group++) {
        if (!includes(plan->groups[group]->members, plan->groups[group]->n_members, to)) {
            continue;
        }
        bool allowed = includes(c->groups, c->n_groups, group);
        for (size_t i = 0; i < c->n_ports; i++) {
            allowed = allowed || (c->ports[i]->group == group && c->ports[i]->port == port &&
                                  (c->ports[i]->udp != 0) == udp);
        }
        return allowed;
    }
    return false;
}

/* --- random sets of apps --- */

static const char *const app_names[] = {"shop", "blog", "wiki"};
static const char *const process_names[][2] = {{"a", "b"}, {"c", "d"}, {"e", "f"}};
static uint64_t seed;

static struct replica {
    const struct process *process;
    uint64_t id;
} replicas[REPLICAS_MAX];
static size_t replica_count;

static uint32_t draw(uint32_t below)
{
    seed = seed * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(seed >> 33) % below;
}

static void draw_process(struct process *p, bool service)
{
    static const char *const networks[LISTED] = {"front", "back", "proxy"};

    for (size_t i = 0; i < LISTED; i++) {
        if (service) {
            join(p, draw(4) == 0 ? networks[i] : NULL)->service.internal = draw(4) == 0;
        }
        if (draw(7) == 0) {
            link_to(p, app_names[i]);
        }
    }
    if (draw(2) == 0) {
        Fly__V1__PublishedPort *port = publish(p, draw(2) == 0 ? 22 : 80);
        port->udp = draw(2) == 0;
        port->loopback = draw(4) == 0;
    }
    p->pb.web = draw(2) == 0;
    p->pb.port = p->pb.web ? 80 : 0;
    p->pb.unpublished = draw(3) == 0;
    replicas[replica_count++] = (struct replica){p, run(p, draw(3) == 0 ? 2 : HERE)};
}

/* Both users have the same names for their apps, processes and networks. */
static void draw_world(void)
{
    reset();
    replica_count = 0;
    for (size_t i = 0; i < 2 * FLY_ARRAY_COUNT(app_names); i++) {
        struct app *app = add_app(i % 2 == 0 ? "ann" : "eve", app_names[i / 2]);
        const uint32_t stage = draw(6); /* 0: the first rollout; 1 and 2: a later one */
        for (int version = stage < 3 ? NEXT : CURRENT; version <= (stage == 0 ? NEXT : CURRENT);
             version++) {
            const bool compose = draw(3) > 0;
            for (uint32_t k = 0, count = 1 + draw(2); k < count; k++) {
                draw_process(add_process(app, (enum version)version, process_names[i / 2][k]),
                             compose);
            }
        }
        if (stage < 3 && draw(3) == 0) {
            draw_process(add_command(app), false);
        }
    }
}

static bool relay_reaches(struct tunnel_wish wish, uint64_t vm, uint32_t port, bool udp)
{
    struct fly_error error;

    wish.port = port;
    wish.udp = udp;
    for (uint32_t chance = 0; chance < 2; chance++) { /* a process has at most two replicas */
        const struct named_vm *chosen = tunnel_choose(&view, &wish, chance, &error);
        if (chosen != NULL && chosen->id == vm) {
            return tunnel_knows(&view, &wish);
        }
    }
    return false;
}

/* Returns whether the router allows it. */
static bool compare(const struct replica *from, const struct replica *to, uint32_t port, bool udp)
{
    const Fly__V1__App *app = &to->process->app->pb;
    const Fly__V1__AppProcess *p = &to->process->pb;
    const bool routed = router_allows(from->id, private_address(to->id), port, udp);
    char id[VMID_TEXT_SIZE];

    vmid_format(to->id, id);
    const bool by_id = relay_reaches(wish_of(from->process, id, ""), to->id, port, udp);
    const bool by_name =
        relay_reaches(wish_of(from->process, app->name, p->name), to->id, port, udp) ||
        relay_reaches(wish_of(from->process, p->name, ""), to->id, port, udp);
    /* A name may belong to a newer version of the process, which the asker does not reach. */
    const bool superseded = tunnel_process_named(app, p->name) != p;
    if (app_is_command(app, p)
            ? routed || by_name
            : routed != by_id || (routed != by_name && (by_name || !superseded))) {
        fail_msg("%s/%s to %s/%s, port %u: router %d, by id %d, by name %d",
                 from->process->app->pb.name, from->process->pb.name, app->name, p->name, port,
                 routed, by_id, by_name);
    }
    assert_true(!routed || strcmp(app->owner, from->process->app->pb.owner) == 0);
    return routed;
}

/* Every backend behind an address that the asker is given lets it in at some port. */
static size_t check_addresses(const struct replica *from, const char *name, const char *process)
{
    const struct tunnel_wish wish = wish_of(from->process, name, process);
    uint32_t addresses[LINK_ADDRESSES_MAX];
    const size_t count = tunnel_addresses(&view, &wish, addresses);

    for (size_t i = 0; i < count; i++) {
        const Fly__V1__NetworkGroup *g = group_at(addresses[i]);
        assert_true(g != NULL && g->n_backends > 0);
        for (size_t k = 0; k < g->n_backends; k++) {
            assert_true(router_allows(from->id, g->backends[k], 80, false) ||
                        router_allows(from->id, g->backends[k], 80, true) ||
                        router_allows(from->id, g->backends[k], 22, false) ||
                        router_allows(from->id, g->backends[k], 22, true));
        }
    }
    return count;
}

static void test_the_router_allows_what_the_relays_allow(void **state)
{
    static const uint32_t ports[] = {22, 80, 9};
    size_t by_open_ports[2 * FLY_ARRAY_COUNT(ports) + 1] = {0};
    size_t resolved = 0;

    (void)state;
    seed = 1;
    for (int round = 0; round < WORLDS; round++) {
        draw_world();
        make_plan();
        assert_int_equal(world.owners.count, replica_count);
        for (size_t i = 0; i < replica_count * replica_count; i++) {
            const struct replica *from = &replicas[i / replica_count];
            const struct replica *to = &replicas[i % replica_count];
            size_t open = 0;
            if (vmid_tag(from->id) != HERE) {
                assert_null(callers_of(from->id));
                continue;
            }
            for (size_t k = 0; k < 2 * FLY_ARRAY_COUNT(ports); k++) {
                open += compare(from, to, ports[k / 2], k % 2 == 1);
            }
            by_open_ports[open]++;
            if (open > 0) {
                resolved += check_addresses(from, to->process->app->pb.name, to->process->pb.name) +
                            check_addresses(from, to->process->pb.name, "");
            }
        }
    }
    assert_true(by_open_ports[0] > 500 && by_open_ports[1] > 500 && by_open_ports[6] > 500);
    assert_true(resolved > 500);
}

/* --- examples --- */

static void test_a_name_leads_to_the_best_replicas(void **state)
{
    static const struct {
        const char *what;
        const char
            *replicas; /* h: healthy; u: unhealthy; s: stopping; a: healthy, on an absent host */
        const char *backends;
        bool expected;
    } rows[] = {
        {"all healthy ones", "hhh", "xxx", false},
        {"not an unhealthy one", "uhu", ".x.", false},
        {"unless none is healthy", "usu", "x.x", false},
        {"a host that can be reached comes first", "au", ".x", false},
        {"a stopping one takes no connection", "s", ".", false},
        {"callers wait for the first", "", "", true},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const size_t count = strlen(rows[i].replicas);
        uint64_t ids[LISTED];
        char backends[LISTED + 1] = "";
        reset();
        struct app *shop = add_app("ann", "shop");
        const struct process *db = add_process(shop, CURRENT, "db");
        (void)run(add_process(shop, CURRENT, "web"), HERE);
        world.absent_host = 3;
        for (size_t k = 0; k < count; k++) {
            const char kind = rows[i].replicas[k];
            ids[k] = put_vm(db, fresh_id(kind == 'a' ? 3 : 2),
                            kind == 's' ? VM_STOPPING : VM_STARTED, kind != 'u');
        }
        make_plan();
        const Fly__V1__NetworkGroup *g = group_at(name_address(shop, "db"));
        for (size_t k = 0; k < count; k++) {
            backends[k] = includes(g->backends, g->n_backends, private_address(ids[k])) ? 'x' : '.';
            assert_int_equal(includes(plan->remote, plan->n_remote, private_address(ids[k])),
                             rows[i].replicas[k] != 'a');
        }
        if (strcmp(backends, rows[i].backends) != 0 || g->n_members != count ||
            (g->expected != 0) != rows[i].expected) {
            fail_msg("%s: %s", rows[i].what, backends);
        }
    }
}

static void test_a_name_leads_to_both_versions_and_a_kept_service_is_one_group(void **state)
{
    (void)state;
    reset();
    struct app *shop = add_app("ann", "shop");
    const struct process *db = add_process(shop, CURRENT, "db");
    (void)run(db, HERE);
    (void)run(add_process(shop, CURRENT, "web"), HERE);
    (void)put_vm(add_process(shop, NEXT, "web"), fresh_id(HERE), VM_CREATING, true);
    add_process(shop, NEXT, "db")->pb.digest = db->pb.digest;
    make_plan();
    assert_int_equal(plan->n_groups, 3);
    assert_int_equal(plan->n_starting, 1);
    assert_int_equal(group_at(name_address(shop, "web"))->n_backends, 2);
    assert_int_equal(group_at(name_address(shop, "db"))->n_members, 1);
}

static void test_a_retiring_replica_calls_but_is_not_called(void **state)
{
    (void)state;
    reset();
    struct app *shop = add_app("ann", "shop");
    struct process *web = join(add_process(shop, CURRENT, "web"), "back");
    struct process *db = join(add_process(shop, CURRENT, "db"), "back");
    const uint64_t old = run(web, HERE);
    const uint64_t server = run(db, HERE);
    db->service.internal = true;
    make_plan();
    web->pb.release++;
    make_plan();
    assert_true(router_allows(old, private_address(server), 5432, false));
    assert_false(router_allows(server, private_address(old), 80, false));

    owners_fini(&world.owners); /* a node that has restarted cannot tell what the replica was */
    make_plan();
    assert_false(router_allows(old, private_address(server), 5432, false));
}

static void test_a_replica_with_the_address_of_another_gets_nothing(void **state)
{
    char rule[80];
    char text[PRIVATE_TEXT_SIZE];

    (void)state;
    reset();
    struct app *shop = add_app("ann", "shop");
    const uint64_t db = run(add_process(shop, CURRENT, "db"), 2);
    const uint64_t web = run(add_process(shop, CURRENT, "web"), HERE);
    const uint64_t twin = put_vm(add_process(add_app("eve", "wiki"), CURRENT, "web"),
                                 twin_id(HERE, db), VM_STARTED, true);
    make_plan();
    assert_null(callers_of(twin));
    assert_true(router_allows(web, private_address(db), 5432, false));
    assert_int_equal(plan->n_groups, 2);

    char *rules = rules_text(plan);
    (void)snprintf(rule, sizeof rule, "oifname != \"hosts*\" ip daddr { %s } drop\n",
                   private_format(private_address(db), text));
    const char *found = strstr(rules, rule);
    assert_true(found != NULL && found < strstr(rules, "ct state established"));
    free(rules);
}

static int free_all(void **state)
{
    fly__v1__network_plan__free_unpacked(plan, NULL);
    return free_fixture(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_router_allows_what_the_relays_allow),
        cmocka_unit_test(test_a_name_leads_to_the_best_replicas),
        cmocka_unit_test(test_a_name_leads_to_both_versions_and_a_kept_service_is_one_group),
        cmocka_unit_test(test_a_retiring_replica_calls_but_is_not_called),
        cmocka_unit_test(test_a_replica_with_the_address_of_another_gets_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, free_all);
}
