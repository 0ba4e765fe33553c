/*
 * flyvolume - performs one fly.v1.StandbyOrder on a group's directory, for the agent.
 *
 *   ADOPT      makes the host's volumes the primary copy of a new group
 *   TRACK      exports them through the tracker, which restarts the VMs that have them mounted
 *   CUT        writes a round's file for the host `copy.peer`; on a full disk, to standard output
 *   SEAL       stops the VMs and ends the exports, for the last round of a move
 *   HAND_OVER  makes the copy a standby of the next epoch, if nothing was written after `round`
 *   ACTIVATE   makes a standby the primary of `copy.epoch`; then as TRACK, or as RELEASE if
 *              `copy.peer` is 0
 *   RELEASE    returns the volumes to the direct path, and forgets the group
 *   REGROUP    ends the tracker, and gives the primary the volumes of `copy`; TRACK follows
 *   RETIRE     sets the copy aside as an old one, except the volumes of `copy`, which stay in use
 *   DROP       deletes a standby that still has `round`
 *   OFFER      prepares a standby for the primary that `round` names, with the volumes of `copy`
 *   HASH       writes a standby's hashes
 *   APPLY      stores and applies a round
 *   RECEIVE    starts a standby's receiver for the stream that begins with `round`
 *   STREAM     connects the primary's relay to it; both orders read the key from standard input
 *   REMOVE     moves the old copy in the directory `name` to the trash, or with `purge` deletes it;
 *              with `keep_snapshots`, its snapshots stay
 *
 * An order that was interrupted can be repeated, or its effect is completed by the next one.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/platform/runtime/standby/tool/apply.h"
#include "node/platform/runtime/standby/tool/capture.h"
#include "node/platform/runtime/standby/tool/check.h"
#include "node/platform/runtime/standby/tool/cut.h"
#include "node/platform/runtime/standby/tool/hashes.h"
#include "node/platform/runtime/standby/tool/keepers.h"
#include "node/platform/runtime/standby/tool/old.h"
#include "node/platform/runtime/standby/tool/qmp.h"
#include "node/platform/runtime/standby/tool/receiver.h"
#include "node/platform/runtime/standby/tool/regroup.h"
#include "node/platform/runtime/standby/tool/snapshot.h"
#include "node/platform/runtime/standby/tool/streaming.h"
#include "node/platform/runtime/standby/tool/supervisor.h"
#include "node/platform/runtime/standby/tool/tracker.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/base/id.h"
#include "proto/base/program.h"

enum { EXIT_USAGE = 64, ORDER_MAX = 65536, FILES = 8 * STANDBY_VOLUMES_MAX };

static const char usage[] =
    "Usage: flyvolume DIR ORDER\n\n"
    "Tracks, copies and switches the volumes that have a standby, below the agent's\n"
    "state directory DIR. The agent runs flyvolume; use `flyrpc volume` instead.\n";

static Fly__V1__StandbyAnswer answer = FLY__V1__STANDBY_ANSWER__INIT;

static void require_role(const struct group *g, Fly__V1__StandbyRole role)
{
    if (g->copy == NULL || g->copy->role != role) {
        fail("the copy's role has changed");
    }
}

static bool has_image(const struct group *g, size_t volume)
{
    char path[PATH_MAX];

    return access(group_path(g, volume, PLACE_LIVE, "disk", path), F_OK) == 0 || errno != ENOENT;
}

static void read_key(uint8_t key[static PSK_KEY_SIZE])
{
    if (pread(STDIN_FILENO, key, PSK_KEY_SIZE, 0) != PSK_KEY_SIZE) {
        fail("the stream has no key");
    }
}

/* --- the primary --- */

static void adopt(struct group *g, const Fly__V1__StandbyOrder *order)
{
    if (g->copy != NULL) {
        return;
    }
    g->copy = order->copy;
    g->copy->role = ROLE_PRIMARY;
    randombytes_buf(&g->copy->origin, sizeof g->copy->origin);
    tracker_check();
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (!has_image(g, i)) {
            fail_because(CAUSE(VOLUME_MISSING), "volume '%s' does not exist on the host",
                         g->copy->volumes[i]);
        }
    }
    group_store(g);
}

static void track(struct group *g, const Fly__V1__StandbyOrder *order)
{
    require_role(g, ROLE_PRIMARY);
    tracker_start(g, order->until_ms, 0, order->sync);
}

static void cut(struct group *g, const Fly__V1__StandbyOrder *order)
{
    Fly__V1__StandbyRound *round = order->round;

    require_role(g, ROLE_PRIMARY);
    if (round->cursor == NULL || round->id == 0 || round->epoch != g->copy->epoch) {
        fail("the round does not match the copy");
    }
    if (!g->copy->shared || g->copy->peer != order->copy->peer) {
        g->copy->shared = true;
        g->copy->peer = order->copy->peer;
        group_store(g);
    }
    round->origin = g->copy->origin;
    round->last = access("sealed", F_OK) == 0;
    answer.round = cut_round(g, round) ? round : NULL;
}

static void stream(struct group *g, const Fly__V1__StandbyOrder *order)
{
    uint8_t key[PSK_KEY_SIZE];

    require_role(g, ROLE_PRIMARY);
    if (order->round->id == 0 || order->round->epoch != g->copy->epoch) {
        fail("the round does not match the copy");
    }
    read_key(key);
    streaming_join(g, order, key);
}

static void seal(struct group *g, const Fly__V1__StandbyOrder *order)
{
    (void)order;
    require_role(g, ROLE_PRIMARY);
    group_lock_volumes(g);
    tracker_seal(g);
    group_put(g, PLACE_PARKED);
}

static void hand_over(struct group *g, const Fly__V1__StandbyOrder *order)
{
    static struct snapshot_volume volumes[STANDBY_VOLUMES_MAX];

    require_role(g, ROLE_PRIMARY);
    snapshot_inspect(g, order->round->id, volumes);
    for (size_t i = 0; i < g->copy->n_volumes; i++) {
        if (volumes[i].changed != 0 || group_place(g, i) != PLACE_PARKED) {
            fail("volume '%s' may have changed after the last round", g->copy->volumes[i]);
        }
    }
    if (qmp_has_export("fuse") || g->copy->peer != order->copy->peer) {
        fail("the volumes are not sealed for that host");
    }
    tracker_stop(g);
    copy_hand_over(g->copy, order->round);
    group_store(g);
    layout_remove(AT_FDCWD, LAYOUT_OUT);
}

static void release(struct group *g, const Fly__V1__StandbyOrder *order)
{
    (void)order;
    require_role(g, ROLE_PRIMARY);
    tracker_release(g);
    group_delete(g);
}

static void regroup(struct group *g, const Fly__V1__StandbyOrder *order)
{
    require_role(g, ROLE_PRIMARY);
    regroup_primary(g, order->copy);
}

/* --- the standby --- */

static void activate(struct group *g, const Fly__V1__StandbyOrder *order)
{
    require_role(g, ROLE_STANDBY);
    apply_recover(g);
    if (order->copy->n_volumes > 0) {
        regroup_standby(g, order->copy);
    }
    const bool streamed = g->copy->round != NULL && g->copy->round->stream != 0;
    const uint64_t round = streamed ? 0 : copy_round(g->copy);
    if (!copy_activate(g->copy, order->copy->epoch, order->copy->peer)) {
        fail("the standby's copy is incomplete");
    }
    group_store(g);
    layout_remove(AT_FDCWD, LAYOUT_IN);
    layout_remove(AT_FDCWD, LAYOUT_OUT);
    if (order->copy->peer != 0) {
        tracker_start(g, order->until_ms, round, order->sync);
    } else {
        release(g, order);
    }
}

static void set_aside(struct group *g, const Fly__V1__StandbyOrder *order)
{
    char name[LAYOUT_NAME_SIZE];

    apply_recover(g);
    if (g->copy->role == ROLE_STANDBY) {
        old_delete_incomplete(g);
    } else if (g->copy->role == ROLE_PRIMARY) {
        (void)layout_set_lease(AT_FDCWD, 1);
        tracker_stop(g);
        regroup_leave_out(g, order->copy);
        group_put(g, PLACE_PARKED);
    }
    g->copy->role = ROLE_OLD;
    g->copy->retired_ms = fly_clock_wall_ms();
    group_store(g);
    layout_remove(AT_FDCWD, LAYOUT_IN);
    layout_remove(AT_FDCWD, LAYOUT_OUT);
    (void)snprintf(name, sizeof name, LAYOUT_OLD "%016" PRIx64 "-%" PRId64, g->copy->id,
                   g->copy->retired_ms);
    group_rename(g, name);
}

static void retire(struct group *g, const Fly__V1__StandbyOrder *order)
{
    if (g->copy->role == ROLE_STANDBY && copy_whole_volumes(g->copy) == 0 &&
        !old_has_snapshots(g)) {
        group_delete(g);
    } else {
        set_aside(g, order);
    }
}

/* Snapshots do not move with their volume, so a copy that has some stays until it is removed. */
static void drop(struct group *g, const Fly__V1__StandbyOrder *order)
{
    require_role(g, ROLE_STANDBY);
    if (copy_round(g->copy) != order->round->id) {
        fail("the copy has received another round");
    }
    if (keepers_any(g)) { /* without the copy, the agent would give that VM an empty volume */
        fail("a VM on the former host still names the volumes");
    }
    if (old_has_snapshots(g)) {
        retire(g, order);
    } else {
        group_delete(g);
    }
}

static void offer(struct group *g, const Fly__V1__StandbyOrder *order)
{
    if (g->copy == NULL) {
        g->copy = order->copy;
        g->copy->role = ROLE_STANDBY;
        g->copy->epoch = order->round->epoch;
        g->copy->origin = order->round->origin;
        g->copy->peer = order->round->primary;
        tracker_check();
        for (size_t i = 0; i < g->copy->n_volumes; i++) {
            if (has_image(g, i)) {
                fail("the host has another volume named '%s'", g->copy->volumes[i]);
            }
        }
        group_store(g);
    }
    const enum copy_verdict verdict = copy_judge(g->copy, order->round);
    if (verdict == COPY_DIVERGES) {
        retire(g, order);
    }
    if (verdict != COPY_ACCEPTS) {
        fail("the host is setting an earlier copy aside");
    }
    apply_recover(g);
    regroup_standby(g, order->copy);
    answer.round = g->copy->round;
}

static void hash(struct group *g, const Fly__V1__StandbyOrder *order)
{
    char name[LAYOUT_NAME_SIZE];

    (void)order;
    require_role(g, ROLE_STANDBY);
    apply_recover(g);
    if (access(layout_name(LAYOUT_OUT, copy_round(g->copy), name), F_OK) != 0) {
        hashes_write(g);
    }
}

static void apply(struct group *g, const Fly__V1__StandbyOrder *order)
{
    require_role(g, ROLE_STANDBY);
    apply_recover(g);
    if (!copy_continues(g->copy, order->round)) {
        fail("the round does not continue the standby's copy");
    }
    apply_round(g, order->round);
}

static void receive(struct group *g, const Fly__V1__StandbyOrder *order)
{
    uint8_t key[PSK_KEY_SIZE];

    require_role(g, ROLE_STANDBY);
    apply_recover(g);
    if (!copy_is_complete(g->copy) || !copy_continues(g->copy, order->round) ||
        order->round->stream == 0) {
        fail("the stream does not continue the standby's copy");
    }
    read_key(key);
    receiver_start(g, order->round, key);
}

static void remove_old(struct group *g, const Fly__V1__StandbyOrder *order)
{
    if (g->copy->role == ROLE_PRIMARY) {
        fail("the copy is the primary");
    }
    if (!order->purge && g->copy->role == ROLE_STANDBY) {
        set_aside(g, order); /* a standby that lacks images must not remain after a crash */
    }
    if (!order->purge) {
        old_trash_images(g, order->keep_snapshots);
    }
    if (order->keep_snapshots && old_has_snapshots(g)) {
        return;
    }
    if (!order->purge) {
        old_trash_snapshots(g);
    }
    group_delete(g);
}

static const struct {
    void (*perform)(struct group *g, const Fly__V1__StandbyOrder *order);
    bool creates;
    bool with_round;
} verbs[] = {
    [STANDBY_VERB(ADOPT)] = {adopt, true, false},
    [STANDBY_VERB(TRACK)] = {track, false, false},
    [STANDBY_VERB(CUT)] = {cut, false, true},
    [STANDBY_VERB(SEAL)] = {seal, false, false},
    [STANDBY_VERB(HAND_OVER)] = {hand_over, false, true},
    [STANDBY_VERB(ACTIVATE)] = {activate, false, false},
    [STANDBY_VERB(RELEASE)] = {release, false, false},
    [STANDBY_VERB(RETIRE)] = {retire, false, false},
    [STANDBY_VERB(DROP)] = {drop, false, true},
    [STANDBY_VERB(OFFER)] = {offer, true, true},
    [STANDBY_VERB(HASH)] = {hash, false, false},
    [STANDBY_VERB(APPLY)] = {apply, false, true},
    [STANDBY_VERB(REMOVE)] = {remove_old, false, false},
    [STANDBY_VERB(REGROUP)] = {regroup, false, false},
    [STANDBY_VERB(RECEIVE)] = {receive, false, true},
    [STANDBY_VERB(STREAM)] = {stream, false, true},
};

/* The order comes from a node without root, so it is checked before it names a path. */
static const Fly__V1__StandbyOrder *parse(const char *hex)
{
    static uint8_t bytes[ORDER_MAX];
    const size_t size = strlen(hex) / 2;
    const Fly__V1__StandbyOrder *order =
        size <= sizeof bytes && fly_hex_decode(hex, strlen(hex), bytes, size)
            ? fly__v1__standby_order__unpack(NULL, size, bytes)
            : NULL;

    if (order == NULL || (size_t)order->verb >= sizeof verbs / sizeof verbs[0] ||
        verbs[order->verb].perform == NULL || order->copy == NULL ||
        (verbs[order->verb].with_round && order->round == NULL) ||
        (verbs[order->verb].creates &&
         (!layout_names_ok(order->copy) || order->copy->round != NULL || order->copy->applying)) ||
        (order->name[0] != '\0' &&
         (order->verb != STANDBY_VERB(REMOVE) || !fly_name_ok(order->name) ||
          strlen(order->name) >= LAYOUT_NAME_SIZE))) {
        fail("invalid order");
    }
    return order;
}

int main(int argc, char **argv)
{
    static struct group group;
    char name[LAYOUT_NAME_SIZE];

    fly_program_begin("flyvolume");
    if (argc == 2 && strcmp(argv[1], "--help") == 0) {
        (void)fputs(usage, stdout);
        return EXIT_SUCCESS;
    }
    (void)umask(077);
    (void)descriptors_raise(FILES);
    if ((argc == 4 || argc == 5) && strcmp(argv[1], "--supervise") == 0) {
        supervisor_run(argv[2], strtoll(argv[3], NULL, 10), argv[4]);
    }
    if (argc == 3 && strcmp(argv[1], "--receive") == 0) {
        receiver_run();
    }
    if (argc == 3 && strcmp(argv[1], "--grow") == 0) {
        streaming_grow(strtoull(argv[2], NULL, 10));
        finish(&answer);
    }
    if (argc == 2 && strcmp(argv[1], "--detach") == 0) {
        streaming_detach();
        finish(&answer);
    }
    if (argc == 3 && strcmp(argv[1], "--capture") == 0) {
        capture_run(argv[2]);
    }
    if (argc == 3 && strcmp(argv[1], "--check") == 0) {
        check_serve(argv[2]);
    }
    if (argc == 2 && strcmp(argv[1], "--moment") == 0) {
        capture_serve();
    }
    if (argc != 3 || argv[1][0] != '/' || sodium_init() < 0) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    const Fly__V1__StandbyOrder *order = parse(argv[2]);
    tool_group_open(&group, argv[1],
                    order->name[0] != '\0' ? order->name : layout_name("", order->copy->id, name),
                    verbs[order->verb].creates);
    receiver_end(&group);
    verbs[order->verb].perform(&group, order);
    finish(&answer);
}
