/* When `flyrpc machines remove` retires a slice, and what it loses otherwise. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/machines/removal_plan.h"

enum { SLICES_MAX = 16 };

/* Slice i is called 00000i, and has the machine mi with the allocation vi. Its peer is pi. */
static struct {
    char tags[SLICES_MAX][8], names[SLICES_MAX][8], machines[SLICES_MAX][8], ids[SLICES_MAX][8];
    Fly__V1__Member member[SLICES_MAX], *member_list[SLICES_MAX];
    Fly__V1__SliceInfo slice[SLICES_MAX], *slice_list[SLICES_MAX];
    Fly__V1__SharedSlice home[SLICES_MAX], *home_list[SLICES_MAX];
    Fly__V1__Machine machine[SLICES_MAX];
    const Fly__V1__Machine *machine_list[SLICES_MAX];
    Fly__V1__Vm vm[SLICES_MAX];
    Fly__V1__MembersReply members;
    Fly__V1__SlicesReply slices;
    Fly__V1__ReplicasReply store;
    Fly__V1__ListKeysReply keys;
    Fly__V1__WorkReply queues;
    struct removal_cluster cluster;
    struct removal_node node;
    bool vms_unknown;
} w;

static void add_slice(size_t i)
{
    (void)snprintf(w.tags[i], sizeof w.tags[i], "%06zx", i + 1);
    (void)snprintf(w.names[i], sizeof w.names[i], "p%zx", i + 1);
    (void)snprintf(w.machines[i], sizeof w.machines[i], "m%zx", i + 1);
    (void)snprintf(w.ids[i], sizeof w.ids[i], "v%zx", i + 1);
    fly__v1__member__init(w.member_list[i] = &w.member[i]);
    fly__v1__slice_info__init(w.slice_list[i] = &w.slice[i]);
    fly__v1__machine__init(&w.machine[i]);
    fly__v1__vm__init(&w.vm[i]);
    w.member[i].id = w.member[i].name = w.slice[i].owner = w.slice[i].node = w.names[i];
    w.member[i].state = FLY__V1__MEMBER_STATE__MEMBER_ALIVE;
    w.member[i].version_text = FLY_VERSION;
    w.slice[i].slice = w.machine[i].slice = w.vm[i].slice = w.tags[i];
    w.slice[i].state = "serving";
    w.slice[i].machines = 1;
    w.slice[i].first = w.slice[i].records_keys = i == 0;
    w.slice[i].never_hosted = true;
    w.home[i] = (Fly__V1__SharedSlice){.slice = w.tags[i], .node = w.names[i], .together = true};
    w.home_list[i] = &w.home[i];
    w.machine[i].name = w.vm[i].machine = w.machines[i];
    w.machine[i].of_cluster_file = true;
    w.machine_list[i] = &w.machine[i];
    w.vm[i].id = w.ids[i];
}

/* The retired slices follow those of the peers. */
static void make_cluster(size_t peers, size_t retired)
{
    memset(&w, 0, sizeof w);
    for (size_t i = 0; i < peers + retired; i++) {
        add_slice(i);
        if (i >= peers) {
            w.slice[i].retired = true;
            w.slice[i].owner = "p1";
            w.slice[i].node = "";
        }
    }
    fly__v1__members_reply__init(&w.members);
    w.members.members = w.member_list;
    w.members.n_members = peers;
    w.slices = (Fly__V1__SlicesReply){.slices = w.slice_list, .n_slices = peers + retired};
    w.store = (Fly__V1__ReplicasReply){.slices = w.home_list, .n_slices = peers};
    w.cluster = (struct removal_cluster){&w.members, &w.slices,      &w.store,
                                         &w.keys,    w.machine_list, peers + retired};
}

static void kill_peer(size_t i)
{
    w.member[i].state = FLY__V1__MEMBER_STATE__MEMBER_DEAD;
    w.slice[i].owner = "p1";
}

/* `why`: words of the explanation; "": there is none. */
static void expect_fate(const char *word, enum slice_fate fate, const char *why)
{
    char text[REMOVAL_WHY_SIZE] = "";
    struct fly_error error;

    assert_int_equal(removal_find(&w.cluster, word, &w.node, &error), FLY_OK);
    assert_int_equal(removal_slice_fate(&w.cluster, &w.node), fate);
    assert_int_equal(removal_explain_fate(&w.cluster, &w.node, text), why[0] != '\0');
    assert_non_null(strstr(text, why));
}

static void expect_losses(enum removal_state state, bool has_drained, const char *expected)
{
    static const Fly__V1__VolumesReply volumes;
    static const Fly__V1__ListStandbysReply standbys;
    static const Fly__V1__TrashReply trash;
    static const Fly__V1__BackupStatus backups;
    const Fly__V1__Vm *own[1];
    const Fly__V1__Vm *retired[SLICES_MAX];
    struct removal_data data = {.volumes = &volumes,
                                .standbys = &standbys,
                                .trash = &trash,
                                .queues = &w.queues,
                                .backups = &backups,
                                .vms = own,
                                .vms_unknown = w.vms_unknown,
                                .retired_vms = retired};
    struct losses losses = {.count = 0};
    struct fly_error error;
    char text[256] = "";

    w.node.state = state;
    w.node.has_drained = has_drained;
    for (size_t i = 0; i < w.slices.n_slices; i++) {
        if (strcmp(w.tags[i], w.node.slice) == 0 && !w.vms_unknown) {
            own[data.vm_count++] = &w.vm[i];
        } else if (removal_ends_slice(&w.cluster, &w.node, &w.slice[i])) {
            retired[data.retired_vm_count++] = &w.vm[i];
        }
    }
    assert_int_equal(removal_losses(&w.cluster, &data, &w.node, &losses, &error), FLY_OK);
    for (size_t i = 0; i < losses.count; i++) {
        const size_t used = strlen(text);
        (void)snprintf(text + used, sizeof text - used, "%s%s", i > 0 ? " " : "",
                       losses.items[i].name);
    }
    free(losses.items);
    assert_string_equal(text, expected);
}

static void test_room(void **state)
{
    (void)state;
    make_cluster(4, 4);
    expect_fate("p2", SLICE_RETIRED, "");
    make_cluster(4, 5);
    expect_fate("p2", SLICE_FORGOTTEN, "without a leader");
    expect_fate("p1", SLICE_CLEARED, "without a leader");
    assert_false(removal_ends_retired(&w.cluster, &w.node));
    w.slice[8].state = "forgotten";
    expect_fate("p2", SLICE_RETIRED, "");
    make_cluster(5, 7);
    expect_fate("p2", SLICE_RETIRED, "");
    make_cluster(5, 4);
    kill_peer(4); /* its slice needs a leader too */
    expect_fate("p2", SLICE_FORGOTTEN, "without a leader");
    make_cluster(4, 0);
    kill_peer(3);
    expect_fate("p2", SLICE_FORGOTTEN, "only 2 of the other peers run");
    expect_fate("p4", SLICE_RETIRED, "");
    make_cluster(4, 10);
    expect_fate("p2", SLICE_FORGOTTEN, "without a leader");
    assert_true(removal_ends_retired(&w.cluster, &w.node));
}

/* A removal stops its node before it decides, so the later of two decisions counts both slices. */
static void test_two_removals(void **state)
{
    (void)state;
    make_cluster(5, 4);
    expect_fate("p2", SLICE_RETIRED, "");
    expect_fate("p3", SLICE_RETIRED, "");
    w.member[2].state = FLY__V1__MEMBER_STATE__MEMBER_LEFT;
    w.slice[2].owner = "p1";
    expect_fate("p2", SLICE_FORGOTTEN, "without a leader");
}

static void test_conditions(void **state)
{
    (void)state;
    make_cluster(3, 0);
    expect_fate("p2", SLICE_FORGOTTEN, "fewer than three peers");
    make_cluster(4, 0);
    kill_peer(2);
    expect_fate("p3", SLICE_RETIRED, "");
    make_cluster(4, 0);
    w.members.successor_obstacle = "p3 has not agreed";
    expect_fate("p2", SLICE_FORGOTTEN, "p3 has not agreed");
    make_cluster(4, 0);
    w.home[1].together = false;
    expect_fate("p2", SLICE_FORGOTTEN, "not replicated");
    w.cluster.machine_count = 0; /* no machines file */
    expect_fate("p3", SLICE_FORGOTTEN, "");
}

static void test_losses(void **state)
{
    static Fly__V1__WorkQueue queue = {.name = "mail", .slice = "000002"};
    static Fly__V1__WorkQueue *queues[] = {&queue};

    (void)state;
    make_cluster(4, 0);
    w.queues = (Fly__V1__WorkReply){.queues = queues, .n_queues = 1};
    expect_fate("p2", SLICE_RETIRED, "");
    expect_losses(REMOVAL_DRAINED, true, "");
    w.machine[1].of_cluster_file = false; /* the peer's own row */
    expect_losses(REMOVAL_LIVE, false, "");
    expect_losses(REMOVAL_DRAINED, true, "vm:v2");
    w.vm[1].reserved = true;
    expect_losses(REMOVAL_LIVE, false, "vm:v2");
    w.machine[1].of_cluster_file = true;
    expect_losses(REMOVAL_LIVE, false, "");
    w.vm[1].reserved = false;

    /* Another peer dies after the node has stopped, so its slice cannot retire after all. */
    w.slice[1].owner = "p1";
    kill_peer(2);
    expect_losses(REMOVAL_STOPPED, true, "queue:mail vm:v2");
    expect_losses(REMOVAL_STOPPED, false, "queue:mail");
    w.vms_unknown = true;
    expect_losses(REMOVAL_STOPPED, true, "queue:mail unchecked");
}

static void test_two_peers(void **state)
{
    static Fly__V1__WorkQueue queue = {.name = "mail", .slice = "000005"};
    static Fly__V1__WorkQueue *queues[] = {&queue};

    (void)state;
    make_cluster(3, 2);
    w.queues = (Fly__V1__WorkReply){.queues = queues, .n_queues = 1};
    kill_peer(2);
    expect_fate("p3", SLICE_FORGOTTEN, "fewer than three peers");
    assert_true(removal_drains_absent(&w.cluster, &w.node));
    expect_losses(REMOVAL_DOWN, false, "queue:mail");
    expect_losses(REMOVAL_DOWN, true, "queue:mail vm:v4 vm:v5 vm:v3");
    w.slice[4].records_keys = true;
    expect_losses(REMOVAL_DOWN, false, "");
    w.slice[4].machines = 0;
    assert_false(removal_ends_slice(&w.cluster, &w.node, &w.slice[4]));
}

static void test_missing_peer(void **state)
{
    static char *missing[] = {"p5", "p6"};
    struct fly_error error;

    (void)state;
    make_cluster(6, 1);
    w.members.n_members = w.store.n_slices = 4;
    w.members.missing = missing;
    w.members.n_missing = 2;
    w.slice[4].owner = w.slice[5].owner = "p1";
    expect_fate("p6", SLICE_RETIRED, "");
    assert_string_equal(w.node.slice, "000006");
    assert_int_equal(removal_find(&w.cluster, "000006", &w.node, &error), FLY_FAILED_PRECONDITION);
    w.slice[4].node = w.slice[5].node = "";
    assert_int_equal(removal_find(&w.cluster, "p6", &w.node, &error), FLY_FAILED_PRECONDITION);
    expect_fate("000006", SLICE_RETIRED, "");
    assert_true(w.node.is_slice);
    w.slice[5].retired = true;
    w.members.n_missing = 1;
    expect_fate("p5", SLICE_RETIRED, "");
    assert_string_equal(w.node.slice, "000005");
    assert_int_equal(removal_find(&w.cluster, "000007", &w.node, &error), FLY_NOT_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_room),       cmocka_unit_test(test_two_removals),
        cmocka_unit_test(test_conditions), cmocka_unit_test(test_losses),
        cmocka_unit_test(test_two_peers),  cmocka_unit_test(test_missing_peer)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
