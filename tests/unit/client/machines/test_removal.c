/* The decisions of `flyrpc machines remove`. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/machines/removal_plan.h"

enum { NODES = 3, ALPHA = 0, BETA = 1, GAMMA = 2, GAMMA_TAG = 0xc };

/* A list of one message, as its reply has it. */
#define ONLY(reply, field, message)                                                                \
    do {                                                                                           \
        static __typeof__(&(message)) list[1];                                                     \
        list[0] = &(message);                                                                      \
        (reply).field = list;                                                                      \
        (reply).n_##field = 1;                                                                     \
    } while (0)

static char *names[] = {"alpha", "beta", "gamma"};

static struct {
    Fly__V1__Member member[NODES], *member_list[NODES];
    Fly__V1__SliceInfo slice[NODES], *slice_list[NODES];
    Fly__V1__SharedSlice home[NODES], *home_list[NODES];
    Fly__V1__Replica replica[NODES], *replica_list[NODES];
    Fly__V1__KeyNode holder[NODES], *holder_list[NODES];
    Fly__V1__Machine machine[NODES];
    const Fly__V1__Machine *machine_list[NODES];
    Fly__V1__MembersReply members;
    Fly__V1__SlicesReply slices;
    Fly__V1__ReplicasReply store;
    Fly__V1__ListKeysReply keys;
    Fly__V1__VolumesReply volumes;
    Fly__V1__ListStandbysReply standbys;
    Fly__V1__TrashReply trash;
    Fly__V1__WorkReply queues;
    Fly__V1__BackupStatus backups;
    struct removal_cluster cluster;
    struct removal_data data;
    struct removal_node node;
} w;

static void add_node(size_t i)
{
    static char *ids[] = {"1", "2", "3"};
    static char *tags[] = {"00000a", "00000b", "00000c"};
    static char *machines[] = {"first-host", "beta-00000b", "gamma"};
    static char *roles[] = {"peer", "edge", "admit"};

    w.member[i] = (Fly__V1__Member){.id = ids[i],
                                    .name = names[i],
                                    .state = FLY__V1__MEMBER_STATE__MEMBER_ALIVE,
                                    .version_text = FLY_VERSION,
                                    .roles = roles,
                                    .n_roles = 3};
    w.slice[i] = (Fly__V1__SliceInfo){.slice = tags[i],
                                      .owner = names[i],
                                      .state = "serving",
                                      .machines = 1,
                                      .first = i == ALPHA};
    w.home[i] = (Fly__V1__SharedSlice){.slice = tags[i], .node = names[i], .together = true};
    w.replica[i] = (Fly__V1__Replica){.node = names[i], .up = true};
    w.holder[i] = (Fly__V1__KeyNode){
        .id = ids[i], .name = names[i], .alive = true, .admits = true, .has_ca_key = true};
    w.machine[i] = (Fly__V1__Machine){.name = machines[i], .slice = tags[i], .programs = true};
    w.member_list[i] = &w.member[i];
    w.slice_list[i] = &w.slice[i];
    w.home_list[i] = &w.home[i];
    w.replica_list[i] = &w.replica[i];
    w.holder_list[i] = &w.holder[i];
    w.machine_list[i] = &w.machine[i];
}

/* Three healthy hosts with etcd, and no data. */
static int set_up(void **state)
{
    (void)state;
    memset(&w, 0, sizeof w);
    for (size_t i = 0; i < NODES; i++) {
        add_node(i);
    }
    w.members = (Fly__V1__MembersReply){.members = w.member_list, .n_members = NODES};
    w.slices = (Fly__V1__SlicesReply){.slices = w.slice_list, .n_slices = NODES};
    w.store = (Fly__V1__ReplicasReply){.replicas = w.replica_list,
                                       .n_replicas = NODES,
                                       .slices = w.home_list,
                                       .n_slices = NODES,
                                       .summary = "Any one node may die."};
    w.keys = (Fly__V1__ListKeysReply){.nodes = w.holder_list, .n_nodes = NODES};
    w.cluster =
        (struct removal_cluster){&w.members, &w.slices, &w.store, &w.keys, w.machine_list, NODES};
    w.data = (struct removal_data){.volumes = &w.volumes,
                                   .standbys = &w.standbys,
                                   .trash = &w.trash,
                                   .queues = &w.queues,
                                   .backups = &w.backups};
    return 0;
}

static void kill_node(size_t i)
{
    w.member[i].state = FLY__V1__MEMBER_STATE__MEMBER_DEAD;
    w.replica[i].up = false;
    w.holder[i].alive = false;
}

static void gossip_drops_gamma(void)
{
    w.members.n_members = w.store.n_slices = w.store.n_replicas = w.keys.n_nodes = 2;
}

static void expect_node(const char *word, enum removal_state state, const char *slice)
{
    struct fly_error error;

    assert_int_equal(removal_find(&w.cluster, word, &w.node, &error), FLY_OK);
    assert_int_equal(w.node.state, state);
    assert_string_equal(w.node.slice, slice);
}

static void expect_refusal(const char *word, enum fly_status status, const char *words)
{
    struct fly_error error = {.status = FLY_OK};

    if (removal_find(&w.cluster, word, &w.node, &error) == FLY_OK) {
        (void)removal_check(&w.cluster, &w.node, &error);
    }
    assert_int_equal(error.status, status);
    assert_non_null(strstr(error.text, words));
}

static void expect_losses(enum removal_state state, const char *expected)
{
    struct losses losses = {.count = 0};
    struct fly_error error;
    char text[512] = "";

    w.node.state = state;
    assert_int_equal(removal_losses(&w.cluster, &w.data, &w.node, &losses, &error), FLY_OK);
    for (size_t i = 0; i < losses.count; i++) {
        const size_t used = strlen(text);
        assert_true(loss_name_ok(losses.items[i].name));
        (void)snprintf(text + used, sizeof text - used, "%s%s", i > 0 ? " " : "",
                       losses.items[i].name);
    }
    free(losses.items);
    assert_string_equal(text, expected);
}

static void test_names(void **state)
{
    (void)state;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    expect_node("2", REMOVAL_LIVE, "00000b");
    expect_node("beta-00000b", REMOVAL_LIVE, "00000b");
    expect_refusal("delta", FLY_NOT_FOUND, "delta");
    w.slice[BETA].machines = 2; /* a row of an inventory does not stand for its node */
    expect_refusal("beta-00000b", FLY_NOT_FOUND, "no node");
    expect_refusal("beta-00000b", FLY_NOT_FOUND, "its peer's machines file");
    w.slice[BETA].machines = 1;
    w.machine[BETA].of_cluster_file = true;
    expect_refusal("beta-00000b", FLY_NOT_FOUND, "flyrpc machines apply");
    w.machine[ALPHA].name = "beta";
    expect_refusal("beta", FLY_FAILED_PRECONDITION, "also the machine of the node alpha");
    w.member[GAMMA].state = FLY__V1__MEMBER_STATE__MEMBER_SUSPECT;
    expect_refusal("gamma", FLY_UNAVAILABLE, "not responding");
    w.member[GAMMA].state = FLY__V1__MEMBER_STATE__MEMBER_LEFT;
    expect_node("gamma", REMOVAL_DOWN, "00000c");
    w.member[GAMMA].note_kind = FLY__V1__NOTE_KIND__NOTE_REMOVED;
    expect_node("gamma", REMOVAL_STOPPED, "00000c");
    w.member[BETA].name = "gamma";
    expect_refusal("gamma", FLY_FAILED_PRECONDITION, "several nodes");
}

static void test_node_that_gossip_has_dropped(void **state)
{
    static char *missing[] = {"gamma", "delta"};
    static Fly__V1__RevokedNode revoked = {.id = "3", .name = "gamma"};

    (void)state;
    gossip_drops_gamma();
    w.members.missing = missing;
    w.members.n_missing = 2;
    expect_node("gamma", REMOVAL_DOWN, "00000c");
    expect_node("delta", REMOVAL_DOWN, "");
    w.cluster.machine_count = 2;
    expect_refusal("gamma", FLY_FAILED_PRECONDITION, "which slice");
    w.members.n_missing = 1;
    expect_node("gamma", REMOVAL_DOWN, "00000c");
    w.members.n_missing = 0;
    ONLY(w.keys, revoked, revoked);
    expect_node("gamma", REMOVAL_REVOKED, "00000c");
    w.slice[GAMMA].state = "forgotten";
    expect_node("gamma", REMOVAL_REVOKED, "");
}

static void test_refusals(void **state)
{
    (void)state;
    expect_refusal("gamma", FLY_OK, "");
    kill_node(BETA);
    expect_refusal("beta", FLY_OK, "");
    expect_refusal("gamma", FLY_FAILED_PRECONDITION, "the member on beta is down");
    w.holder[GAMMA].admits = w.holder[GAMMA].has_ca_key = false;
    expect_refusal("alpha", FLY_FAILED_PRECONDITION, "start beta first");
    w.holder[BETA].admits = false;
    expect_refusal("alpha", FLY_FAILED_PRECONDITION, "flyrpc cluster keys share gamma");
    w.store.n_replicas = 0;
    w.member[ALPHA].n_roles = 1;
    expect_refusal("gamma", FLY_FAILED_PRECONDITION, "no other live node is an edge");
}

static void test_volumes(void **state)
{
    static char *apps[] = {"shop"};
    static Fly__V1__HostVolume volume = {.name = "db", .subject = "ada", .slice = GAMMA_TAG};
    struct losses losses = {.count = 0};
    struct fly_error error;

    (void)state;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    expect_losses(REMOVAL_LIVE, "");
    expect_losses(REMOVAL_DOWN, "unchecked");
    w.machine[GAMMA].programs = false; /* its agent is down, so the edge has not asked it */
    expect_losses(REMOVAL_LIVE, "unchecked");
    w.machine[GAMMA].programs = true;
    ONLY(w.volumes, volumes, volume);
    expect_losses(REMOVAL_LIVE, "volume:ada/db");
    volume.apps = apps;
    volume.n_apps = 1;
    expect_losses(REMOVAL_LIVE, "");
    expect_losses(REMOVAL_DRAINED, "volume:ada/db");
    volume.n_snapshots = 1;
    expect_losses(REMOVAL_LIVE, "snapshots:ada/db");
    volume.slice = 0xb;
    expect_losses(REMOVAL_DRAINED, "");
    w.volumes.unreachable = &names[GAMMA];
    w.volumes.n_unreachable = 1;
    assert_int_equal(removal_losses(&w.cluster, &w.data, &w.node, &losses, &error),
                     FLY_UNAVAILABLE);
}

static void test_copies(void **state)
{
    static char *volumes[] = {"db"};
    static Fly__V1__VolumeCopy old = {.slice = GAMMA_TAG, .old = true, .lead = "within"};
    static Fly__V1__VolumeGroup group = {.owner = "ada",
                                         .app = "shop",
                                         .volumes = volumes,
                                         .n_volumes = 1,
                                         .machine = "beta",
                                         .slice = 0xb,
                                         .reachable = true,
                                         .standby_machine = "gamma"};

    (void)state;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    ONLY(w.standbys, groups, group);
    expect_losses(REMOVAL_LIVE, "");
    expect_losses(REMOVAL_DRAINED, "standby:ada/db");
    group.reachable = false;
    expect_losses(REMOVAL_LIVE, "volume:ada/db");
    group.reachable = true;
    ONLY(group, others, old);
    expect_losses(REMOVAL_LIVE, "");
    old.lead = "ahead";
    expect_losses(REMOVAL_LIVE, "old-copy:ada/db");
    group.n_others = 0;
    group.slice = GAMMA_TAG;
    expect_losses(REMOVAL_DOWN, "volume:ada/db unchecked");
    expect_losses(REMOVAL_STOPPED, "");
    group.reachable = false;
    expect_losses(REMOVAL_LIVE, "volume:ada/db");
}

static void test_trash_backups_and_failover(void **state)
{
    static char *apps[] = {"shop"};
    static Fly__V1__TrashEntry entry = {
        .id = "1", .subject = "ada", .name = "shop", .slice = GAMMA_TAG};
    static Fly__V1__BackupRepository repository = {.location = "/mnt", .node = "gamma"};
    static Fly__V1__BackupSettings settings = {.repository = &repository};

    (void)state;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    ONLY(w.trash, entries, entry);
    expect_losses(REMOVAL_LIVE, "trash");
    entry.kind = FLY__V1__TRASH_KIND__TRASH_KIND_DATABASE;
    expect_losses(REMOVAL_LIVE, "files:ada/shop");
    entry.evicted_ms = 1;
    w.backups.settings = &settings;
    expect_losses(REMOVAL_LIVE, "backups");
    repository.node = "";
    w.store.failover_apps = apps;
    w.store.n_failover_apps = 1;
    expect_losses(REMOVAL_LIVE, "failover");
    w.store.n_replicas = 0; /* an external etcd */
    expect_losses(REMOVAL_LIVE, "");
}

static void test_files_of_replicas(void **state)
{
    static Fly__V1__App app = {.owner = "bob", .name = "shop"};
    static const Fly__V1__AppStatus status = {.app = &app};
    static const Fly__V1__AppStatus *const apps[] = {&status};
    static Fly__V1__TrashEntry entry = {.slice = 0xb, .busy = true};
    static Fly__V1__TrashReply predicted;
    static const Fly__V1__TrashReply *const predictions[] = {&predicted};
    static char *silent[] = {"beta", "gamma"};
    struct losses losses = {.count = 0};
    struct fly_error error;

    (void)state;
    w.data.apps = apps;
    w.data.app_count = 1;
    w.data.predictions = predictions;
    ONLY(predicted, entries, entry);
    predicted.unreachable = silent;
    predicted.n_unreachable = 1;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    expect_losses(REMOVAL_DRAINED, "");
    entry.slice = GAMMA_TAG;
    assert_int_equal(removal_losses(&w.cluster, &w.data, &w.node, &losses, &error),
                     FLY_UNAVAILABLE);
    entry.busy = false;
    expect_losses(REMOVAL_LIVE, "files:bob/shop");
    predicted.n_entries = 0;
    predicted.n_unreachable = 2;
    assert_int_equal(removal_losses(&w.cluster, &w.data, &w.node, &losses, &error),
                     FLY_UNAVAILABLE);
    free(losses.items);
}

static void test_releases(void **state)
{
    static uint32_t keepers[] = {0xb, GAMMA_TAG};
    static Fly__V1__AppRelease release;
    static Fly__V1__App app = {
        .owner = "ada", .name = "shop", .current = &release, .keepers = keepers, .n_keepers = 2};
    static const Fly__V1__AppStatus status = {.app = &app};
    static const Fly__V1__AppStatus *const apps[] = {&status};

    (void)state;
    w.data.apps = apps;
    w.data.app_count = 1;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    expect_losses(REMOVAL_DRAINED, "");
    kill_node(BETA);
    expect_losses(REMOVAL_DRAINED, "release:ada/shop");
    app.n_keepers = 1;
    expect_losses(REMOVAL_DRAINED, "");
}

static void test_pinned_app_without_replicas(void **state)
{
    static Fly__V1__AppProcess process = {.name = "web", .machine = ""};
    static Fly__V1__AppRelease release;
    static Fly__V1__App app = {.owner = "ada", .name = "shop", .current = &release};
    static const Fly__V1__AppStatus status = {.app = &app};
    static const Fly__V1__AppStatus *const apps[] = {&status};

    (void)state;
    ONLY(release, processes, process);
    w.data.apps = apps;
    w.data.app_count = 1;
    expect_node("beta", REMOVAL_LIVE, "00000b");
    expect_losses(REMOVAL_LIVE, "");
    process.machine = "gamma";
    expect_losses(REMOVAL_LIVE, "");
    process.machine = "beta";
    expect_losses(REMOVAL_LIVE, "replicas:ada/shop");
    process.machine = "beta-00000b";
    expect_losses(REMOVAL_DRAINED, "replicas:ada/shop");
    expect_losses(REMOVAL_DOWN, "unchecked");
}

static void test_slices(void **state)
{
    static Fly__V1__WorkQueue queue = {.name = "mail", .slice = "00000a"};

    (void)state;
    ONLY(w.queues, queues, queue);
    expect_node("alpha", REMOVAL_LIVE, "00000a");
    assert_int_equal(removal_slice_fate(&w.cluster, &w.node), SLICE_CLEARED);
    expect_losses(REMOVAL_LIVE, "");
    w.home[ALPHA].together = false;
    assert_int_equal(removal_slice_fate(&w.cluster, &w.node), SLICE_FORGOTTEN);
    expect_losses(REMOVAL_STOPPED, "queue:mail invites");
    queue.name = "flylight.cron.ada.shop";
    expect_losses(REMOVAL_LIVE, "invites");
    assert_false(loss_name_ok("volume:"));
    assert_false(loss_name_ok("volumes"));
}

static void test_peer_that_never_hosted(void **state)
{
    static char *gamma[] = {"00000c"};

    (void)state;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    w.machine[GAMMA].programs = false;
    expect_losses(REMOVAL_LIVE, "unchecked");
    w.slice[GAMMA].never_hosted = true;
    expect_losses(REMOVAL_LIVE, "");
    expect_losses(REMOVAL_DOWN, "");
    w.queues.unreachable = gamma;
    w.queues.n_unreachable = 1;
    expect_losses(REMOVAL_DOWN, "unchecked");
    w.queues.n_unreachable = 0;
    w.slice[GAMMA].state = "unreachable";
    expect_losses(REMOVAL_DOWN, "unchecked");
    w.slice[GAMMA].state = "serving";
    w.machine[GAMMA].programs = true; /* the edge's ledger is behind */
    expect_losses(REMOVAL_DOWN, "unchecked");
}

static void test_last_key_holder(void **state)
{
    (void)state;
    expect_node("gamma", REMOVAL_LIVE, "00000c");
    assert_null(removal_last_key_holder(&w.cluster, &w.node));
    w.holder[BETA].admits = false;
    assert_string_equal(removal_last_key_holder(&w.cluster, &w.node), "alpha");
    w.holder[GAMMA].admits = false;
    assert_null(removal_last_key_holder(&w.cluster, &w.node));
    gossip_drops_gamma();
    assert_string_equal(removal_last_key_holder(&w.cluster, &w.node), "alpha");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_names, set_up),
        cmocka_unit_test_setup(test_node_that_gossip_has_dropped, set_up),
        cmocka_unit_test_setup(test_refusals, set_up),
        cmocka_unit_test_setup(test_peer_that_never_hosted, set_up),
        cmocka_unit_test_setup(test_last_key_holder, set_up),
        cmocka_unit_test_setup(test_volumes, set_up),
        cmocka_unit_test_setup(test_copies, set_up),
        cmocka_unit_test_setup(test_files_of_replicas, set_up),
        cmocka_unit_test_setup(test_trash_backups_and_failover, set_up),
        cmocka_unit_test_setup(test_releases, set_up),
        cmocka_unit_test_setup(test_pinned_app_without_replicas, set_up),
        cmocka_unit_test_setup(test_slices, set_up)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
