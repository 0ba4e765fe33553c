/* replicas: what people are told that may die, from what nodes say of themselves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "node/cluster/managed_etcd/council.h"
#include "node/cluster/managed_etcd/seating.h"
#include "proto/model/store_health.h"

enum { NODES = 5 };

static struct gossip_member members[NODES];
static const char *missing;
static struct directory directory = {.members = members};

static int three_copies(void **state)
{
    (void)state;
    directory.member_count = 3;
    missing = "";
    for (uint32_t i = 0; i < NODES; i++) {
        members[i] = (struct gossip_member){
            .state = GOSSIP_ALIVE,
            .credential = {.slice_tag = i + 1, .roles = NODE_ROLE_PEER},
            .meta = {.roles = NODE_ROLE_PEER,
                     .software = 13 << 8,
                     .may_sit = true,
                     .shares = true,
                     .slice_count = 1,
                     .seat = 1U << COUNCIL_ERA_SHIFT | (i + 1)},
        };
        (void)snprintf(members[i].credential.name, sizeof members[i].credential.name, "n%u", i + 1);
    }
    return 0;
}

static void expect_summary(const char *expected)
{
    char summary[SEATING_SUMMARY_SIZE];

    const struct store_health stated = seating_summary(&directory, missing, summary);
    assert_string_equal(summary, expected);
    assert_int_equal(stated.state == STORE_STATE(TOLERANT), strstr(summary, " may die") != NULL);
}

static void three_votes_survive_a_death(void **state)
{
    (void)state;
    expect_summary("Any one node may die.");
}

static void only_five_that_are_there_survive_two(void **state)
{
    (void)state;
    directory.member_count = 4;
    expect_summary("Any one node may die.");
    directory.member_count = 5;
    expect_summary("Any two nodes may die.");
    members[4].state = GOSSIP_DEAD;
    expect_summary("Any one node may die.");
}

static void a_learner_is_no_copy(void **state)
{
    (void)state;
    members[1].meta.member_learns = true;
    expect_summary("If a node dies now, slices may become unavailable: the etcd member on n2 is "
                   "not ready yet.");
}

static void a_member_that_fails_is_no_copy(void **state)
{
    (void)state;
    members[1].meta.member_fails = true;
    expect_summary(
        "If one more etcd member dies, slices are unavailable until one is back; unreachable: n2.");
}

static void a_removed_member_costs_no_quorum(void **state)
{
    (void)state;
    members[1].state = GOSSIP_DEAD;
    members[2].meta.member_fails = true;
    expect_summary("Slices are unavailable: n2, n3 must come back, because only 1 of 3 etcd "
                   "members are up.");
    members[0].meta.store_flags = GOSSIP_STORE_VOTERS_RUN;
    expect_summary("If one more etcd member dies, slices are unavailable until one is back; "
                   "unreachable: n2, n3.");
    members[0].state = GOSSIP_DEAD;
    members[2].meta.member_fails = false;
    expect_summary("Slices are unavailable: n1, n2 must come back, because only 1 of 3 etcd "
                   "members are up.");
}

static void an_etcd_that_cannot_join_is_named(void **state)
{
    (void)state;
    members[1].meta.etcd_too_old = true;
    members[1].meta.seat = 0;
    expect_summary("If one more etcd member dies, slices are unavailable until one is back. The "
                   "etcd on n2 is older than the other members, and cannot join them: install "
                   "Flylight's package or a newer etcd there.");
    directory.member_count = 4;
    expect_summary("Any one node may die.");
}

static void refused_learners_cause_no_outage(void **state)
{
    (void)state;
    for (size_t i = 1; i <= 2; i++) {
        members[i].meta.etcd_too_old = members[i].meta.member_learns = true;
    }
    expect_summary(
        "If one more etcd member dies, slices are unavailable until one is back. Only n1 "
        "stores the slices: if it stops, the other nodes wait for it. The etcd on n2, n3 "
        "is older than the other members, and cannot join them: install Flylight's "
        "package or a newer etcd there.");
}

static void a_log_at_home_has_no_copy(void **state)
{
    (void)state;
    members[2].meta.log_at_home = true;
    expect_summary(
        "These nodes' slices are not replicated, and are unavailable if the node dies: n3.");
}

static void the_stopped_peers_are_named(void **state)
{
    char names[SEATING_NAMES_SIZE];

    (void)state;
    members[0].state = GOSSIP_LEFT;
    assert_false(seating_awaited(&directory, missing, names));
    members[1].state = GOSSIP_LEFT;
    expect_summary("Slices are unavailable: n1, n2 must come back, because only 1 of 3 etcd "
                   "members are up. Start n1, n2.");
    assert_true(seating_awaited(&directory, missing, names));
    assert_string_equal(names, "n1, n2");
}

static void a_replaced_member_counts_no_more(void **state)
{
    (void)state;
    directory.member_count = 4;
    members[3].state = GOSSIP_LEFT;
    members[0].meta.store_flags = GOSSIP_STORE_VOTERS_RUN;
    expect_summary("Any one node may die.");
    members[2].state = GOSSIP_LEFT;
    members[0].meta.store_flags = 0;
    expect_summary("If one more etcd member dies, slices are unavailable until one is back; "
                   "unreachable: n3, n4.");
}

/* Stored data can have a store that has shrunk. */
static void the_last_member_is_named(void **state)
{
    (void)state;
    members[2].meta.store_flags = GOSSIP_STORE_VOTERS_RUN;
    members[0].state = members[1].state = GOSSIP_LEFT;
    members[2].meta.slice_count = 3;
    expect_summary(
        "If one more etcd member dies, slices are unavailable until one is back. Only n3 "
        "stores the slices: if it stops, the other nodes wait for it.");
}

static void the_others_name_the_node_that_they_wait_for(void **state)
{
    static const char waits[] =
        "Slices are unavailable: more etcd members must come back, because only 1 is up. Start n3.";

    (void)state;
    members[0].meta.slice_count = members[1].meta.slice_count = 0;
    members[1].meta.seat = 0;
    members[2].state = GOSSIP_LEFT;
    expect_summary("Slices are unavailable: n3 must come back, because only 1 of 2 etcd members "
                   "are up. Start n3.");
    directory.member_count = 2;
    missing = "n3";
    expect_summary(waits);
}

static void a_lost_first_node_leaves_its_slice_in_etcd(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < NODES; i++) {
        members[i].meta.log_at_home = true;
    }
    members[1].meta.slice_count = 2;
    expect_summary("Slices are not replicated: if a node dies, its VMs cannot be managed until it "
                   "is back. A peer is gone, so its slice stays in etcd.");
}

static void what_a_node_lacks_for_a_copy_is_named(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < NODES; i++) {
        members[i].meta.shares = false;
        members[i].meta.seat = 0;
    }
    members[2].meta.may_sit = false;
    expect_summary(
        "Slices are not replicated: if a node dies, its VMs cannot be managed until it is back. "
        "Replication needs three nodes with etcd: apt install etcd-server on n3.");
}

static void only_a_peer_can_announce_a_store(void **state)
{
    (void)state;
    directory.member_count = 5;
    for (uint32_t i = 3; i < NODES; i++) {
        members[i].credential = (struct credential){.roles = NODE_ROLE_EDGE};
    }
    expect_summary("Any one node may die.");
    members[3].meta.seat = 255U << COUNCIL_ERA_SHIFT | 1;
    members[3].meta.store_era = 255;
    members[3].meta.store_mark = UINT16_MAX;
    expect_summary("Any one node may die.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(three_votes_survive_a_death, three_copies),
        cmocka_unit_test_setup(only_five_that_are_there_survive_two, three_copies),
        cmocka_unit_test_setup(only_a_peer_can_announce_a_store, three_copies),
        cmocka_unit_test_setup(a_learner_is_no_copy, three_copies),
        cmocka_unit_test_setup(a_member_that_fails_is_no_copy, three_copies),
        cmocka_unit_test_setup(a_removed_member_costs_no_quorum, three_copies),
        cmocka_unit_test_setup(an_etcd_that_cannot_join_is_named, three_copies),
        cmocka_unit_test_setup(refused_learners_cause_no_outage, three_copies),
        cmocka_unit_test_setup(a_log_at_home_has_no_copy, three_copies),
        cmocka_unit_test_setup(the_stopped_peers_are_named, three_copies),
        cmocka_unit_test_setup(a_replaced_member_counts_no_more, three_copies),
        cmocka_unit_test_setup(the_last_member_is_named, three_copies),
        cmocka_unit_test_setup(the_others_name_the_node_that_they_wait_for, three_copies),
        cmocka_unit_test_setup(a_lost_first_node_leaves_its_slice_in_etcd, three_copies),
        cmocka_unit_test_setup(what_a_node_lacks_for_a_copy_is_named, three_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
