/* council: names, each rule by a table, and clusters whose nodes come, go and die by chance. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/cluster/managed_etcd/council_era.h"
#include "node/cluster/managed_etcd/council_logs.h"
#include "node/cluster/managed_etcd/council_name.h"
#include "proto/base/rng.h"

enum { NODES = 6, SECOND = 1000, RUNS = 1000, TROUBLE_S = 1500, CALM_S = 400 };

static struct node_id id_of(unsigned number)
{
    struct node_id id;

    memset(id.bytes, 0x10 + (int)number, sizeof id.bytes);
    return id;
}

static void test_names(void **state)
{
    static const char *const wrong[] = {"",
                                        "default",
                                        "1010101010101010",
                                        "1010101010101010-",
                                        "1010101010101010-0",
                                        "1010101010101010-7x",
                                        "101010101010101g-7",
                                        "1010101010101010-07"};
    const struct node_id id = id_of(0);
    struct node_id back;
    uint32_t seat = 0;
    char name[COUNCIL_NAME_SIZE];

    (void)state;
    council_name(&id, UINT32_MAX, name);
    assert_string_equal(name, "1010101010101010-ffffffff");
    assert_true(council_name_read(name, &back, &seat));
    assert_true(council_is_node(&back, &id));
    assert_int_equal(seat, UINT32_MAX);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        if (council_name_read(wrong[i], &back, &seat)) {
            fail_msg("\"%s\" was read", wrong[i]);
        }
    }
}

/* --- a cluster --- */

static struct world {
    struct fly_rng rng;
    int64_t now_ms;
    struct council_node nodes[NODES];
    struct council_member members[COUNCIL_SEATS_MAX + 1];
    size_t member_count;
    int64_t strange_ms;
    uint32_t seats; /* given */
    bool together;
    enum council_leases leases;
    size_t most;
} w;

static struct council_view view(void)
{
    return (struct council_view){.nodes = w.nodes,
                                 .node_count = NODES,
                                 .members = w.members,
                                 .member_count = w.member_count,
                                 .wanted = 3,
                                 .now_ms = w.now_ms,
                                 .strange_ms = w.strange_ms,
                                 .leases = w.leases};
}

static struct council_node *node_at(const struct council_member *m)
{
    for (unsigned i = 0; i < NODES; i++) {
        if (council_is_node(&m->node, &w.nodes[i].id)) {
            return &w.nodes[i];
        }
    }
    fail_msg("a member of nobody");
    return NULL;
}

static bool has_majority(void)
{
    unsigned running = 0;
    unsigned all = 0;

    for (size_t i = 0; i < w.member_count; i++) {
        const struct council_node *n = node_at(&w.members[i]);
        all += !w.members[i].learns;
        running += !w.members[i].learns && n->lives && n->seat == w.members[i].seat && !n->fails;
    }
    return running > all / 2;
}

static void add(struct council_node *n, bool learns)
{
    assert_true(w.member_count <= COUNCIL_SEATS_MAX);
    w.members[w.member_count++] =
        (struct council_member){.id = ++w.seats, .node = n->id, .seat = w.seats, .learns = learns};
}

static void drop(const struct council_member *m)
{
    size_t at = (size_t)(m - w.members);

    node_at(m)->fails = node_at(m)->seat == m->seat; /* the others tell it of its removal */
    w.members[at] = w.members[--w.member_count];
}

/* As etcd and the nodes do it; without a majority nothing changes. */
static void act(struct council_step step)
{
    struct council_node *n = step.node != NULL ? &w.nodes[step.node - w.nodes] : NULL;
    const bool could = w.member_count == 0 || has_majority();

    if (step.act == COUNCIL_WAITS || (step.act == COUNCIL_FOUNDS && !w.nodes[0].lives)) {
        return;
    }
    if (step.act == COUNCIL_FOUNDS) {
        add(&w.nodes[0], false);
        w.nodes[0].seat = w.seats;
    } else if (step.act == COUNCIL_SEATS) {
        n->seat = step.member->seat;
        n->fails = false;
    } else if (step.act == COUNCIL_UNSEATS) {
        n->seat = 0;
        n->fails = false;
    } else if (could && step.act == COUNCIL_ADDS) {
        add(n, true);
    } else if (could && step.act == COUNCIL_PROMOTES) {
        w.members[step.member - w.members].learns = false;
    } else if (could && step.act == COUNCIL_REMOVES) {
        drop(step.member);
    }
    w.strange_ms = w.now_ms;
    if (could && w.member_count > 0 && !has_majority()) {
        fail_msg("at %lld s step %d cost the majority", (long long)(w.now_ms / SECOND), step.act);
    }
}

static void change(struct council_node *n, bool lives, bool left)
{
    n->lives = lives;
    n->left = n->stops = left;
    n->since_ms = w.now_ms;
}

static void switch_off(struct council_node *n)
{
    change(n, false, true);
}

/* One thing at a time goes wrong: as long as no majority dies at once, none may be lost. */
static void trouble(void)
{
    struct council_node *n = &w.nodes[fly_rng_below(&w.rng, NODES)];
    unsigned dead = 0;

    for (unsigned i = 0; i < NODES; i++) {
        dead += !w.nodes[i].lives;
    }
    if (!n->lives) {
        if (w.member_count >= 3 && has_majority() && fly_rng_chance(&w.rng, 200)) {
            n->seat = 0; /* a new disk */
            n->fails = false;
        }
        change(n, true, false);
    } else if (fly_rng_chance(&w.rng, 500) && dead == 0) {
        change(n, false, false);
    } else if (fly_rng_chance(&w.rng, 500) && dead == 0) {
        switch_off(n);
    }
}

static void second(void)
{
    const struct council_view v = view();
    const struct council_step next = council_next(&v);

    act(next);
    const struct council_view after = view();
    w.together = council_together(&after, w.together);
    w.most = w.member_count > w.most ? w.member_count : w.most;
    w.now_ms += SECOND;
}

static void seconds(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        second();
    }
}

static void three_nodes(void)
{
    memset(&w, 0, sizeof w);
    for (unsigned i = 0; i < NODES; i++) {
        w.nodes[i] = (struct council_node){.id = id_of(i), .forgotten = i >= 3};
        w.nodes[i].lives = w.nodes[i].may_sit = i < 3;
    }
}

static void run(uint64_t seed)
{
    memset(&w, 0, sizeof w);
    fly_rng_seed(&w.rng, seed);
    for (unsigned i = 0; i < NODES; i++) {
        w.nodes[i] = (struct council_node){.id = id_of(i), .lives = true, .may_sit = i != 4};
        w.nodes[i].sync_ms = fly_rng_chance(&w.rng, 300) ? 400 : 0;
    }
    for (unsigned i = 0; i < TROUBLE_S; i++) {
        if (fly_rng_chance(&w.rng, 30)) {
            trouble();
        }
        second();
    }
    for (unsigned i = 0; i < NODES; i++) {
        if (!w.nodes[i].lives) {
            change(&w.nodes[i], true, false);
        }
    }
    seconds(CALM_S);
    if (w.member_count != 3 || !has_majority() || !w.together || w.most > 4) {
        fail_msg("seed %llu ends with %zu members, at most %zu, together %d",
                 (unsigned long long)seed, w.member_count, w.most, w.together);
    }
    bool slow_sits = false;
    bool quick_stands = false;
    for (unsigned i = 0; i < NODES; i++) {
        slow_sits |= w.nodes[i].seat != 0 && w.nodes[i].sync_ms != 0;
        quick_stands |= w.nodes[i].may_sit && w.nodes[i].seat == 0 && w.nodes[i].sync_ms == 0;
    }
    if (slow_sits && quick_stands) {
        fail_msg("seed %llu leaves a member on a slow disk", (unsigned long long)seed);
    }
}

static void test_clusters(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= RUNS; seed++) {
        run(seed);
    }
}

/* Three nodes, one after the other switched off: the members stay, and so do the logs. */
static void test_switched_off(void **state)
{
    (void)state;
    three_nodes();
    seconds(59);
    assert_int_equal(w.member_count, 0);
    seconds(20);
    const int64_t changed_ms = w.strange_ms;
    for (unsigned i = 0; i < 3; i++) {
        assert_true(w.together);
        switch_off(&w.nodes[i]);
        seconds(500);
    }
    change(&w.nodes[0], true, false);
    change(&w.nodes[1], true, false);
    seconds(500);
    assert_true(w.together && has_majority());
    assert_int_equal(w.member_count, 3);
    assert_int_equal(w.strange_ms, changed_ms);

    w.nodes[2].forgotten = true;
    second();
    assert_false(w.together);
}

static void test_a_spare_waits_a_minute_for_a_stopped_node(void **state)
{
    (void)state;
    three_nodes();
    seconds(80);
    w.nodes[3] = (struct council_node){.id = id_of(3), .lives = true, .may_sit = true};
    switch_off(&w.nodes[1]);
    seconds(59);
    assert_int_equal(w.nodes[3].seat, 0);
    w.nodes[2].stops = true;
    seconds(10);
    assert_int_equal(w.member_count, 3);
    assert_int_equal(w.nodes[3].seat, 0);
    change(&w.nodes[2], true, false);
    seconds(10);
    assert_int_not_equal(w.nodes[3].seat, 0);
    assert_int_equal(w.member_count, 3);
}

/* No replacement is awaited, and no minute. */
static void test_revoked(void **state)
{
    (void)state;
    three_nodes();
    seconds(80);
    w.leases = COUNCIL_VOLUME_LEASES;
    change(node_at(&w.members[1]), false, false);
    struct council_view v = view();
    assert_int_equal(council_next(&v).act, COUNCIL_WAITS);
    v.revoked[1] = true;
    assert_int_equal(council_next(&v).act, COUNCIL_REMOVES);
    assert_ptr_equal(council_next(&v).member, &w.members[1]);
    change(node_at(&w.members[2]), false, false);
    assert_int_equal(council_next(&v).act, COUNCIL_WAITS);
}

static void test_only_a_removed_node_gives_up_its_seat(void **state)
{
    (void)state;
    three_nodes();
    seconds(80);
    const struct council_view v = view();
    assert_ptr_equal(node_at(council_leave(&v, &w.nodes[1].id)), &w.nodes[1]);
    switch_off(&w.nodes[2]);
    assert_null(council_leave(&v, &w.nodes[1].id));
}

/* The list has only the first node's member. A fourth node could have one. */
static void test_an_outdated_list_unseats_nobody(void **state)
{
    static const struct {
        const char *what;
        uint32_t seats[2];
        bool fail;
        enum council_act act;
    } rows[] = {
        {"a later seat", {51, 0}, false, COUNCIL_WAITS},
        {"a later and an earlier seat", {49, 51}, false, COUNCIL_WAITS},
        {"two members, whose clock has wrapped around", {7, 8}, false, COUNCIL_WAITS},
        {"an earlier seat", {49, 0}, false, COUNCIL_UNSEATS},
        {"later members that etcd has removed", {51, 52}, true, COUNCIL_UNSEATS},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        three_nodes();
        w.seats = 49;
        add(&w.nodes[0], false);
        w.nodes[0].seat = w.seats;
        for (unsigned k = 0; k < 2; k++) {
            w.nodes[k + 1].seat = rows[i].seats[k];
            w.nodes[k + 1].fails = rows[i].fail;
            w.nodes[k + 1].may_sit = false;
        }
        w.nodes[3].lives = true;
        w.nodes[3].may_sit = rows[i].act == COUNCIL_WAITS;
        w.now_ms = (int64_t)100 * SECOND;
        const struct council_view v = view();
        if (council_next(&v).act != rows[i].act) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_a_new_seat_is_above_all_listed_ones(void **state)
{
    const uint32_t era = 1U << COUNCIL_ERA_SHIFT;

    (void)state;
    three_nodes();
    w.seats = era | 499;
    add(&w.nodes[0], false);
    const struct council_view v = view();
    assert_int_equal(council_next_seat(&v, 1, 900), era | 900);
    assert_int_equal(council_next_seat(&v, 1, (int64_t)era + 3), era | 501);
}

static void test_a_store_of_lost_nodes_does_not_grow(void **state)
{
    (void)state;
    three_nodes();
    add(&w.nodes[0], false);
    w.nodes[0].seat = w.seats;
    w.nodes[0].forgotten = true;
    seconds(80);
    assert_int_equal(w.member_count, 1);
    w.nodes[1].together = true; /* its slice is there */
    seconds(80);
    assert_int_equal(w.member_count, 3);
}

#define SEAT(era) ((uint32_t)(era) << COUNCIL_ERA_SHIFT | 7)

static void test_a_rescued_member_is_no_stranger(void **state)
{
    (void)state;
    three_nodes();
    add(&w.nodes[1], false);
    w.nodes[1].seat = SEAT(2);
    seconds(80);
    assert_int_equal(w.nodes[1].seat, SEAT(2));
    assert_int_equal(w.member_count, 1);
}

static void test_who_may_found_again(void **state)
{
    static const struct {
        const char *what;
        struct council_copy other;
        enum council_finding finding;
    } rows[] = {
        {"nothing", {.answered = true, .key_home = 5}, COUNCIL_NO_STORE},
        {"only hearsay", {.answered = true, .key_home = 5, .era = 1}, COUNCIL_NO_STORE},
        {"no answer", {.key_home = 5}, COUNCIL_CANNOT_TELL},
        {"follows the first node", {.answered = true, .key_home = 1}, COUNCIL_CANNOT_TELL},
        {"a seat", {.answered = true, .key_home = 5, .seat = SEAT(1)}, COUNCIL_STORE_MAY_EXIST},
        {"a slice", {.answered = true, .key_home = 5, .shares = true}, COUNCIL_STORE_MAY_EXIST},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct council_copy copies[] = {{.answered = true, .key_home = 5}, rows[i].other};
        if (council_seek_store(copies, 2, 5) != rows[i].finding) {
            fail_msg("%s", rows[i].what);
        }
    }
    assert_false(council_obeys(0, SEAT(1), true));
    assert_false(council_obeys(2, SEAT(1), false));
    assert_true(council_obeys(2, SEAT(2), false) && council_obeys(2, 0, false));
}

/* With leases, a node that is off keeps its member and still counts, until an admin gives it up. */
static void test_switched_off_with_leases(void **state)
{
    (void)state;
    three_nodes();
    seconds(80);
    w.leases = COUNCIL_VOLUME_LEASES;
    switch_off(&w.nodes[2]);
    seconds(500);
    assert_int_equal(w.member_count, 3);
    const struct council_view off = view();
    assert_false(council_suspends(&off));
    struct council_view restarted = off; /* all were off, and gossip lists only two */
    restarted.node_count = 2;
    assert_true(council_suspends(&restarted));
    restarted.missing = 1;
    assert_false(council_suspends(&restarted));
    w.nodes[2].forgotten = true;
    assert_true(council_suspends(&off));
    seconds(60);
    assert_true(w.together);
    w.leases = COUNCIL_NO_LEASES;
    second();
    assert_false(w.together);
}

static void test_failover_is_suspended_before_the_quorum_ends(void **state)
{
    const struct node_id *second_id = &w.nodes[1].id;

    (void)state;
    three_nodes();
    seconds(80);
    w.leases = COUNCIL_VOLUME_LEASES;
    struct council_view v = view();
    w.nodes[0].stops = true;
    assert_false(council_suspends(&v) || council_awaits_suspension(&v, &w.nodes[0].id));
    assert_true(council_awaits_suspension(&v, second_id)); /* the first still runs its member */
    switch_off(&w.nodes[0]);
    w.nodes[1].stops = true;
    assert_true(council_suspends(&v) && council_awaits_suspension(&v, second_id));

    v.leases = COUNCIL_NO_LEASES; /* the commit has reached the second node */
    w.nodes[2].holds_lease = true;
    assert_true(council_awaits_suspension(&v, second_id));
    w.nodes[2].holds_lease = false;
    assert_false(council_awaits_suspension(&v, second_id));

    v.leases = COUNCIL_VOLUME_LEASES;
    w.nodes[2].stops = true;
    assert_false(council_awaits_suspension(&v, second_id)); /* nobody stays */
    switch_off(&w.nodes[1]);
    assert_true(council_suspends(&v));
    assert_false(council_awaits_suspension(&v, &w.nodes[2].id));

    change(&w.nodes[1], true, false);
    change(&w.nodes[2], true, false);
    assert_false(council_suspends(&v));
    change(&w.nodes[0], false, false);
    change(&w.nodes[1], false, false);
    assert_false(council_suspends(&v)); /* deaths are no announcement */
}

static void test_who_follows_home(void **state)
{
    static const struct {
        const char *what;
        enum council_leases leases;
        bool suspends;
        bool stays;
    } rows[] = {
        {"no leases", COUNCIL_NO_LEASES, false, false},
        {"a leader that has started with its log at home", COUNCIL_VOLUME_LEASES, false, true},
        {"one that has suspended failover", COUNCIL_REPLICA_LEASES, true, false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (council_follows(true, rows[i].leases, false, rows[i].suspends) != rows[i].stays) {
            fail_msg("%s", rows[i].what);
        }
    }
}

/* Of only three nodes one has lost its member's data, or all of its seat: it gets a new one. */
static void test_alive_without_a_member(void **state)
{
    (void)state;
    for (int fails = 0; fails < 2; fails++) {
        three_nodes();
        seconds(80);
        const uint32_t seat = w.nodes[2].seat;
        w.nodes[2].fails = fails != 0;
        w.nodes[2].seat = fails != 0 ? seat : 0;
        change(&w.nodes[2], true, false);
        seconds(15);
        assert_int_equal(w.member_count, 3);
        assert_true(w.nodes[2].seat > seat && !w.nodes[2].fails);
        assert_false(w.members[2].learns);
    }
}

/* A node that cannot even give up its seat, on a full disk, keeps nobody else from having one. */
static void test_full_disk(void **state)
{
    (void)state;
    three_nodes();
    seconds(80);
    w.nodes[3].may_sit = true;
    change(&w.nodes[3], true, false);
    w.nodes[2].fails = true;
    for (unsigned i = 0; i < 15; i++) {
        const struct council_view v = view();
        const struct council_step next = council_next(&v);
        if (next.act != COUNCIL_UNSEATS) {
            act(next);
        }
        w.now_ms += SECOND;
    }
    assert_int_not_equal(w.nodes[3].seat, 0);
    assert_int_equal(w.member_count, 3);
}

/* All were off, and two are back: they know nothing of the third, but its slice needs them. */
static void test_back_without_the_third(void **state)
{
    (void)state;
    three_nodes();
    seconds(80);
    struct council_view v = view();
    v.node_count = 2;
    v.began_ms = v.now_ms;
    assert_true(council_together(&v, true));
    v.now_ms += COUNCIL_HOME_MS;
    assert_false(council_together(&v, true));
    v.absent = 1;
    assert_true(council_together(&v, true));
    v.absent = 0; /* nobody leads it yet */
    v.missing = 1;
    assert_true(council_together(&v, true));
}

static void test_what_an_entry_waits_for(void **state)
{
    struct council_node nodes[] = {{.lives = true, .seat = 1, .sync_ms = 400},
                                   {.lives = true, .seat = 2},
                                   {.lives = true, .seat = 3, .sync_ms = 200},
                                   {.lives = true},
                                   {.lives = true}};

    (void)state;
    assert_int_equal(council_sync_ms(nodes, 5), 200);
    nodes[2].sync_ms = 0;
    assert_int_equal(council_sync_ms(nodes, 5), 0);
    nodes[1].lives = false;
    assert_int_equal(council_sync_ms(nodes, 5), 400);
    assert_int_equal(council_sync_ms(nodes + 3, 2), 0);
}

static void test_the_later_choice_wins(void **state)
{
    uint16_t choice = 0;

    (void)state;
    assert_false(council_is_local(choice));
    for (unsigned i = 0; i < 3 * UINT16_MAX; i++) { /* the number wraps around */
        const bool local = i % 5 < 2;
        const uint16_t next = council_choose(choice, local);
        assert_int_not_equal(next, 0);
        assert_int_equal(council_is_local(next), local);
        assert_int_equal(council_later_choice(choice, next), next);
        assert_int_equal(council_later_choice(next, choice), next);
        assert_int_equal(council_later_choice(0, next), next);
        assert_int_equal(council_later_choice(next, 0), next);
        choice = next;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_switched_off),
        cmocka_unit_test(test_revoked),
        cmocka_unit_test(test_switched_off_with_leases),
        cmocka_unit_test(test_a_spare_waits_a_minute_for_a_stopped_node),
        cmocka_unit_test(test_only_a_removed_node_gives_up_its_seat),
        cmocka_unit_test(test_failover_is_suspended_before_the_quorum_ends),
        cmocka_unit_test(test_an_outdated_list_unseats_nobody),
        cmocka_unit_test(test_a_new_seat_is_above_all_listed_ones),
        cmocka_unit_test(test_a_store_of_lost_nodes_does_not_grow),
        cmocka_unit_test(test_a_rescued_member_is_no_stranger),
        cmocka_unit_test(test_who_may_found_again),
        cmocka_unit_test(test_who_follows_home),
        cmocka_unit_test(test_the_later_choice_wins),
        cmocka_unit_test(test_clusters),
        cmocka_unit_test(test_alive_without_a_member),
        cmocka_unit_test(test_full_disk),
        cmocka_unit_test(test_back_without_the_third),
        cmocka_unit_test(test_what_an_entry_waits_for)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
