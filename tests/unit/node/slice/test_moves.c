/* moves: what many joins cost. The slices run the product's rounds over one ledger and one catalog.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "node/slice/rounds.h"
#include "proto/base/log.h"

enum { PEERS = 17, ROWS = 1024, STEP_MS = 10, SETTLE_MS = 20000 };

struct test_peer {
    struct rounds_node node;
    struct rounds rounds;
    struct reconcile reconcile;
    struct owner *owner;
    uint64_t seq;
    bool lacks_file;
};

static struct world {
    struct owner_now now;
    struct inventory_machine rows[ROWS];
    struct inventory no_rows;
    struct ledger_exchange exchange;
    struct catalog *catalog;
    struct test_peer *peers[PEERS];
    struct assign_peers members;

    uint32_t rounds;
    uint32_t refreshes;
    uint32_t removals;
    uint32_t fewest_machines;
} world;

/* --- hooks --- */

static struct rounds_file read_file(void *user)
{
    if (((const struct test_peer *)user)->lacks_file) {
        return (struct rounds_file){.version = 0};
    }
    return (struct rounds_file){.version = 1, .rows = world.rows, .count = ROWS, .current = true};
}

static bool yes(void *user)
{
    (void)user;
    return true;
}

static void list_peers(void *user, struct assign_peers *out)
{
    (void)user;
    *out = world.members;
}

static enum slice_tenure tenure(void *user, uint32_t slice)
{
    (void)user;
    (void)slice;
    return SLICE_OF_PEER;
}

static struct other_slices survey(void *user, uint32_t own, int64_t now_ms)
{
    (void)user;
    (void)own;
    (void)now_ms;
    return (struct other_slices){.count = world.members.count - 1, .complete = true};
}

static void count_refresh(void *user)
{
    (void)user;
    world.refreshes++;
}

static void count_round(void *user, struct inventory_known *out)
{
    (void)user;
    (void)out;
    world.rounds++;
}

static uint32_t no_members(void *user)
{
    (void)user;
    return 0;
}

static struct owner *owner_of(void *owner)
{
    return owner;
}

static const struct slice_state *state_of(void *owner)
{
    return owner_state(owner);
}

static void call_owner(void *owner, const struct owner_call *call, struct owner_now now)
{
    world.removals += call->machine_change == OWNER_MACHINE_REMOVE;
    owner_call(owner, call, now);
}

/* --- the cluster --- */

static void commit(struct test_peer *p)
{
    static uint8_t batch[SLICE_BATCH_BYTES_MAX];
    struct owner_answer answer;
    struct event event;

    for (size_t size; (size = owner_next_batch(p->owner, world.now, batch, sizeof batch)) > 0;) {
        assert_int_equal(owner_apply(p->owner, batch, size, NULL), FLY_OK);
    }
    for (; owner_event(p->owner, p->seq + 1, &event); p->seq++) {
        assert_int_equal(catalog_apply(world.catalog, &event), FLY_OK);
    }
    while (owner_next_answer(p->owner, &answer)) {
        reconcile_answer(&p->reconcile, &answer);
    }
}

static void join(void)
{
    static const struct rounds_hooks hooks = {.file = read_file,
                                              .has_host_data = yes,
                                              .peers = list_peers,
                                              .tenure = tenure,
                                              .survey = survey,
                                              .refresh_events = count_refresh,
                                              .read_known = count_round};
    const uint32_t tag = world.members.count + 1;
    const struct owner_config config = {.slice = {.machines_max = ROWS, .records_max = 16},
                                        .tag = tag,
                                        .root_tag = 1,
                                        .flights_max = 2 * RECONCILE_WAITING_MAX,
                                        .earmark_life_ms = SLICE_EARMARK_LIFE_MS,
                                        .events_max = 4 * ROWS,
                                        .events_bytes_max = 4 * ROWS * 256,
                                        .boot = tag};
    struct test_peer *p = calloc(1, sizeof *p);

    assert_non_null(p);
    p->owner = owner_init(calloc(1, owner_size(&config)), &config);
    p->node =
        (struct rounds_node){&hooks, p, tag, &world.no_rows, &world.exchange, world.catalog, true};
    p->rounds = (struct rounds){.node = &p->node,
                                .tag = tag,
                                .slice = {p->owner, owner_of, owner_of, state_of, call_owner},
                                .reconcile = &p->reconcile,
                                .runs = true};
    owner_allow_formats(p->owner);
    owner_lead(p->owner, 1, tag, world.now);
    commit(p);
    world.peers[world.members.count] = p;
    world.members.slices[world.members.count++] = tag;
}

static void pass_time(int64_t ms)
{
    for (const int64_t end_ms = world.now.boot_ms + ms; world.now.boot_ms < end_ms;) {
        world.now.boot_ms += STEP_MS;
        world.now.wall_ms += STEP_MS;
        for (uint32_t i = 0; i < world.members.count; i++) {
            rounds_tick(&world.peers[i]->rounds, world.now);
            commit(world.peers[i]);
        }
        uint32_t machines = 0;
        for (uint32_t i = 0; i < world.members.count; i++) {
            machines += slice_totals(owner_state(world.peers[i]->owner))->machines;
        }
        world.fewest_machines = machines < world.fewest_machines ? machines : world.fewest_machines;
    }
}

static void assert_settled(void)
{
    for (const struct inventory_machine *row = world.rows; row < world.rows + ROWS; row++) {
        const struct test_peer *p = world.peers[assign_place(&world.members, row->name)];
        const uint32_t slot = slice_machine_find(owner_state(p->owner), row->name);
        assert_int_not_equal(slot, SLICE_NONE);
        assert_false(slice_machine_at(owner_state(p->owner), slot)->cordoned);
    }
}

static int set_up(void **state)
{
    static const struct ledger_exchange_hooks hooks = {.member_count = no_members};
    const struct catalog_config config = {.regions_max = 1, .machines_max = 2 * ROWS};

    (void)state;
    world = (struct world){.now = {1, INT64_C(1800000000000)},
                           .no_rows = {.untold = true},
                           .exchange = {.ledger = ledger_create(), .hooks = &hooks},
                           .catalog = catalog_init(calloc(1, catalog_size(&config)), &config)};
    for (uint32_t i = 0; i < ROWS; i++) {
        struct inventory_machine *row = &world.rows[i];
        *row = (struct inventory_machine){.region = "SIN", .cores = 1, .memory_bytes = 1 << 30};
        (void)snprintf(row->name, sizeof row->name, "m%u", i);
        (void)snprintf(row->address, sizeof row->address, "host%u", i);
    }
    join();
    pass_time(SETTLE_MS);
    assert_settled();
    world.rounds = world.refreshes = 0;
    world.fewest_machines = ROWS;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < world.members.count; i++) {
        rounds_fini(&world.peers[i]->rounds);
        free(world.peers[i]->owner);
        free(world.peers[i]);
    }
    ledger_destroy(world.exchange.ledger);
    free(world.catalog);
    return 0;
}

/* --- tests --- */

static void test_many_joins_move_each_machine_once(void **state)
{
    const uint64_t version = ledger_version(world.exchange.ledger);

    (void)state;
    while (world.members.count < PEERS) {
        join();
        pass_time(500);
    }
    assert_int_equal(world.removals, 0);
    assert_in_range(ledger_version(world.exchange.ledger) - version, 1, PEERS);
    pass_time(SETTLE_MS);
    assert_settled();
    assert_in_range(world.removals, 1, ROWS);
    assert_in_range(world.fewest_machines, ROWS - ROWS / 8, ROWS);
    /* A peer has a round and a refresh when it starts, and then for the few parts that it gets. */
    assert_in_range(world.rounds, PEERS, 2 * PEERS);
    assert_in_range(world.refreshes, PEERS, 3 * PEERS);
}

static void test_machines_wait_for_a_peer_that_bids_for_none(void **state)
{
    (void)state;
    join();
    world.peers[1]->rounds.runs = false;
    pass_time(SETTLE_MS);
    assert_int_equal(world.removals, ROWS / 8);
    world.peers[1]->rounds.runs = true;
    pass_time(SETTLE_MS);
    assert_settled();
    assert_int_equal(world.fewest_machines, ROWS - ROWS / 8);
}

static void test_an_own_row_waits_for_the_teams_in_the_file(void **state)
{
    struct inventory_machine row = world.rows[0];
    const struct inventory own = {.machines = &row, .machine_count = 1};

    (void)state;
    (void)snprintf(world.rows[0].teams, sizeof row.teams, "fw");
    join();
    struct test_peer *p = world.peers[1];
    p->node.inventory = &own;
    p->lacks_file = true;
    pass_time(SETTLE_MS);
    assert_int_equal(slice_totals(owner_state(p->owner))->machines, 0);
    p->lacks_file = false;
    pass_time(SETTLE_MS);
    const uint32_t slot = slice_machine_find(owner_state(p->owner), row.name);
    assert_int_not_equal(slot, SLICE_NONE);
    assert_string_equal(slice_machine_details(owner_state(p->owner), slot)->labels, "@fw");
    assert_false(slice_machine_at(owner_state(p->owner), slot)->cordoned);
}

static void test_endless_joins_do_not_keep_the_machines(void **state)
{
    struct joins joins = {0};
    int64_t now_ms = 1;

    (void)state;
    for (uint32_t count = 1; count == 1 || now_ms < joins.until_ms; count++, now_ms += 1000) {
        assert_in_range(count, 1, 60);
        joins_note(&joins, count, 10000, now_ms);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_many_joins_move_each_machine_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_machines_wait_for_a_peer_that_bids_for_none, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_an_own_row_waits_for_the_teams_in_the_file, set_up,
                                        tear_down),
        cmocka_unit_test(test_endless_joins_do_not_keep_the_machines),
    };

    fly_log_setup(FLY_LOG_ERROR, false);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
