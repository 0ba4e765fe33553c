/* events - the life of each node, and what admins and failures do to the hosts. */
#include "node/cluster/managed_etcd/council_logs.h"
#include "node/platform/apps/core/standby/groups.h"
#include "node/platform/apps/core/standby/standbys.h"
#include "node/platform/apps/host/host.h"
#include "proto/base/check.h"
#include "proto/model/failover.h"
#include "tests/sim/failover/cluster.h"

enum {
    DECISION_MS = 3000,
    RECORD_MS = 30000,
    EVACUATE_MS = 90000,
    SURVIVAL_MS = 120000,
    NOTICED_MS = 20000, /* by then the cluster has adapted to the previous event */
    RECOVERY_MS = 180000,
};

enum event {
    RESTART,
    UPGRADE,
    SHUT_DOWN,
    STORE_LOCAL,
    REMOVE,
    FILL_DISK,
    SLOW_DISK,
    /* The others are sudden. */
    CRASH,
    CUT_POWER,
    ISOLATE,
    FAIL_DISK,
    SLOW_HOST,
    HANG,
    EVENTS
};

void start_node(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];

    trace(c, "n%d starts", node);
    p->m = (struct memory){.phase = STARTING, .began_ms = c->w.now_ms, .together = p->shares};
    p->member = true;
    p->left = p->halts = false;
    p->start_ms = 0;
    p->seated_ms = c->w.now_ms;
    p->silence_ms = between(c, 2 * SECOND, 8 * SECOND);
    c->w.hosts[node].powered = c->w.hosts[node].node_runs = true;
}

void stop_node(struct cluster *c, int node, bool halts)
{
    struct peer *p = &c->peers[node];
    struct host *h = &c->w.hosts[node];

    trace(c, "n%d %s", node, halts ? "powers off" : "stops");
    p->m = (struct memory){.phase = OFF};
    p->start_ms = halts ? 0 : c->w.now_ms + between(c, 0, 2 * SECOND);
    h->node_runs = false;
    h->node = (struct node){.step = DUTY_WAIT};
    if (halts) {
        h->powered = false;
        h->machine = (struct machine){.tracked = false};
    }
    c->election_ms = c->w.now_ms + (p->seat != 0 && chance(c, 330) ? between(c, 0, SECOND) : 0);
}

static void begin_leaving(struct cluster *c, int node)
{
    c->peers[node].m.phase = LEAVING;
    c->peers[node].m.leaving_ms = c->w.now_ms;
}

/* As absence_of_quorum. */
static bool misses_quorum(const struct cluster *c, int node)
{
    size_t running = 0;

    for (size_t i = 0; i < c->member_count; i++) {
        running += c->peers[node].m.rumors[c->members[i].node.bytes[0]].node.lives;
    }
    return c->peers[node].shares && running <= c->member_count / 2;
}

/* As apps_evacuated. */
static bool is_evacuated(const struct cluster *c, int node)
{
    const struct peer *p = &c->peers[node];
    const int64_t waited_ms = c->w.now_ms - p->m.evacuating_ms;
    const bool undecided = waited_ms < DECISION_MS || c->w.now_ms - p->m.records_ms < DECISION_MS;
    const uint32_t slice = (uint32_t)node + 1;
    const Fly__V1__App *worker = p->records[WORKER];

    if (misses_quorum(c, node)) {
        return true;
    }
    if (p->records[SHOP] != NULL && groups_miss_shutdown(p->records[SHOP], slice) &&
        waited_ms < RECORD_MS) {
        return false;
    }
    if (waited_ms >= EVACUATE_MS || p->leader != node) {
        return true;
    }
    return (p->records[SHOP] == NULL ||
            !groups_delay_shutdown(p->records[SHOP], slice, undecided)) &&
           (worker == NULL ||
            app_slots(worker, NULL, slice, undecided ? SLOTS_ALL : SLOTS_LOST) == 0);
}

static void peer_turn(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];

    if (p->start_ms != 0 && c->w.now_ms >= p->start_ms) {
        start_node(c, node);
    }
    if (p->m.phase == OFF) {
        return;
    }
    c->w.hosts[node].shuts_down = p->m.evacuating_ms != 0;
    gossip_turn(c, node);
    seats_turn(c, node);
    coordinator_turn(c, node);
    if (p->m.phase != STARTING && !is_stalled(c, node) && entry_of(p->records[SHOP]) != NULL) {
        node_turn(&c->w, &c->w.hosts[node]);
    }
    if (p->m.phase == STARTING && p->leader == node && c->w.now_ms >= p->m.began_ms + SECOND) {
        p->m.phase = SERVING;
    } else if (p->m.phase == SERVING && p->m.evacuating_ms != 0 && is_evacuated(c, node)) {
        begin_leaving(c, node);
    } else if (p->m.phase == LEAVING && !seats_leaving(c, node)) {
        p->left = !p->isolated;
        stop_node(c, node, p->halts);
        c->event_ms = c->w.now_ms;
    }
}

void tick(struct cluster *c)
{
    for (int i = 0; i < (int)c->w.count; i++) {
        peer_turn(c, i);
    }
    check_leases(c);
    for (int i = 0; i < (int)c->w.count; i++) {
        slice_turn(c, i);
        if (c->w.hosts[i].powered) {
            machine_turn(&c->w, &c->w.hosts[i]);
        }
        replicas_run(c, i);
    }
    check_apps(c);
    check_stores(c);
    c->w.now_ms += TICK_MS;
}

void wait_ms(struct cluster *c, int64_t ms)
{
    for (const int64_t until_ms = c->w.now_ms + ms; c->w.now_ms < until_ms;) {
        tick(c);
    }
}

/* --- events --- */

static bool has_volume(const struct cluster *c, int node)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        const Fly__V1__AppStandby *e = entry_of(c->peers[i].records[SHOP]);
        if (e != NULL && e->primary == (uint32_t)node + 1) {
            return true;
        }
    }
    return false;
}

/* The admin shuts the host down, revokes it, and forgets its slice unless that is the root slice
 * and another peer leads it. */
static void remove_host(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];

    while (p->m.phase != OFF) {
        tick(c);
    }
    wait_ms(c, between(c, 0, 40 * SECOND));
    for (size_t i = 0; i < c->w.count; i++) {
        if (!c->peers[i].member) { /* there is only one spare host */
            return;
        }
    }
    if (!has_volume(c, node) && c->member_count > 1 && (p->shares || node == 0)) {
        trace(c, "== n%d is revoked", node);
        p->member = false;
        p->forgotten = node != 0 || !p->shares;
        p->retired = !p->forgotten && chance(c, 500); /* removed, and not only revoked */
        c->may_go_home = true;
        c->tally->roots_lost += node == 0 && p->forgotten;
        c->event_ms = c->w.now_ms;
    }
}

static void fall_ill(struct cluster *c, enum event event, int node)
{
    struct ailments *ailments = &c->w.hosts[node].ailments;

    if (event == FILL_DISK) {
        ailments->disk_full = true;
    } else if (event == SLOW_DISK) {
        ailments->disk_slow = true;
    } else if (event == FAIL_DISK && !ailments->disk_failed) {
        ailments->disk_failed = true;
        ailments->noticed_ms = c->w.now_ms + between(c, 0, 3 * SECOND);
    } else if (event == SLOW_HOST) {
        c->peers[node].stall_ms = between(c, 2, 14) * (int64_t)SECOND;
    } else if (event == HANG) { /* it shows only when the lease ends */
        c->peers[node].stall_ms = HANG_MS;
        c->event_ms += failover_lease_ms(FAILOVER_S);
    }
}

static void happen(struct cluster *c, enum event event, int node)
{
    static const char *const names[] = {"restarts",
                                        "is upgraded",
                                        "shuts down",
                                        "gets `store local`",
                                        "is to be removed",
                                        "has a full disk",
                                        "has a slow disk",
                                        "crashes",
                                        "loses power",
                                        "is cut off",
                                        "has a failed disk",
                                        "is slow",
                                        "hangs"};
    struct peer *p = &c->peers[node];

    trace(c, "== n%d %s", node, names[event]);
    c->event_ms = c->event_ms > c->w.now_ms ? c->event_ms : c->w.now_ms;
    c->sudden = c->sudden || event >= CRASH;
    if (event == RESTART || event == UPGRADE) {
        p->m.is_old = event == UPGRADE;
        begin_leaving(c, node);
    } else if (event == SHUT_DOWN || event == REMOVE) {
        p->halts = true;
        p->m.evacuating_ms = c->w.now_ms;
        c->w.hosts[node].shuts_down = true;
    } else if (event == STORE_LOCAL) {
        (void)seats_choose(c, node, true);
    } else if (event == ISOLATE) {
        p->isolated = true;
        c->election_ms = c->w.now_ms + between(c, 0, SECOND);
    } else if (event == CRASH || event == CUT_POWER) {
        stop_node(c, node, event == CUT_POWER);
    } else {
        fall_ill(c, event, node);
    }
    if (event == REMOVE && c->w.count < HOSTS_MAX) {
        remove_host(c, node);
    }
}

void begin_shutdown(struct cluster *c, int node)
{
    happen(c, SHUT_DOWN, node);
}

void shut_down(struct cluster *c, int node)
{
    begin_shutdown(c, node);
    while (c->peers[node].m.phase != OFF) {
        tick(c);
    }
}

static bool any_is_down(const struct cluster *c)
{
    for (int i = 0; i < (int)c->w.count; i++) {
        const struct peer *p = &c->peers[i];
        if (p->m.phase != SERVING || p->isolated || p->m.evacuating_ms != 0 || p->stall_ms != 0) {
            return true;
        }
    }
    return false;
}

/* --- recovery --- */

/* A failed disk works again after a power cycle, as if its cable had been loose. */
static void recover_host(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];
    struct ailments *ailments = &c->w.hosts[node].ailments;
    const bool was_apart = p->isolated || p->stall_ms != 0;

    if (ailments->disk_failed && p->m.phase != OFF) {
        c->excused = true;
        stop_node(c, node, true);
    }
    if (was_apart || ailments->disk_full || ailments->disk_slow ||
        (p->member && p->m.phase == OFF && p->start_ms == 0)) {
        trace(c, "== n%d returns", node);
        c->event_ms = c->w.now_ms;
    }
    if (p->member && p->m.phase == OFF && p->start_ms == 0) {
        p->start_ms = c->w.now_ms + between(c, 0, 5 * SECOND);
    }
    p->recovered_ms = was_apart ? c->w.now_ms : p->recovered_ms;
    p->isolated = false;
    p->stall_ms = 0;
    *ailments = (struct ailments){.disk_failed = false};
}

static void heal(struct cluster *c)
{
    int members = 0;

    for (int i = 0; i < (int)c->w.count; i++) {
        struct peer *p = &c->peers[i];
        recover_host(c, i);
        p->unfitness = FIT;
        if (p->m.phase == SERVING && council_is_local(p->choice) && chance(c, 100) &&
            seats_choose(c, i, false)) {
            trace(c, "== n%d gets `store together`", i);
            c->event_ms = c->w.now_ms;
        }
        members += p->member;
    }
    if (members < COUNCIL_LEAST) {
        start_node(c, (int)c->w.count++);
    }
}

void await_protection(struct cluster *c)
{
    const int64_t until_ms = c->w.now_ms + RECOVERY_MS;

    for (int64_t since_ms = c->w.now_ms; c->w.now_ms < since_ms + NOTICED_MS; tick(c)) {
        heal(c);
        since_ms = is_protected(c) ? since_ms : c->w.now_ms;
        check(&c->w, c->w.now_ms < until_ms, "protection does not come back");
    }
    c->excused = c->overlapped = c->sudden = c->may_go_home = false;
}

/* --- episodes --- */

/* Most events hit the shop's primary or standby. */
static int choose_node(struct cluster *c)
{
    const Fly__V1__AppStandby *e = entry_of(c->stored[SHOP]);

    if (e == NULL || chance(c, 400)) {
        return between(c, 0, (int)c->w.count - 1);
    }
    return (int)(chance(c, 500) ? e->primary : e->standby) - 1;
}

static bool is_calm(const struct cluster *c)
{
    for (int i = 0; i < (int)c->w.count; i++) {
        const struct peer *p = &c->peers[i];
        if (p->m.evacuating_ms != 0 || p->stall_ms != 0 || p->start_ms != 0) {
            return false;
        }
    }
    return c->w.now_ms - c->event_ms >= NOTICED_MS;
}

/* Whatever is wrong already: if the cluster says that the app survives, any host may lose power. */
static void test_survival(struct cluster *c)
{
    const int app = c->has[SHOP] && (!c->has[WORKER] || chance(c, 700)) ? SHOP : WORKER;
    const int node = choose_node(c);

    if (!c->has[app] || !is_calm(c) || c->peers[node].m.phase != SERVING) {
        return;
    }
    if (!coordinator_predicts_survival(c, app)) {
        c->tally->refusals++;
        return;
    }
    c->excused = c->overlapped = true;
    happen(c, CUT_POWER, node);
    const int64_t until_ms = c->w.now_ms + SURVIVAL_MS;
    for (wait_ms(c, NOTICED_MS); !app_serves(c, app); tick(c)) {
        check(&c->w, c->w.now_ms < until_ms, "the %s was said to survive, and does not serve again",
              app == SHOP ? "shop" : "worker");
    }
    c->tally->survivals++;
}

static bool shop_waits(const struct cluster *c)
{
    const Fly__V1__AppStandby *e = entry_of(c->stored[SHOP]);

    return e != NULL && e->fence != 0 &&
           (e->shutting_down || e->standby_shut_down || e->excess_lag_ms != 0);
}

/* No single event may cost a healthy host a volume's lease. Neither may a planned one while other
 * hosts are down, once the cluster has noticed that. Only a sudden second failure may. */
void play_episode(struct cluster *c)
{
    static const enum event orderly[] = {SHUT_DOWN, SHUT_DOWN, SHUT_DOWN,
                                         RESTART,   FILL_DISK, SLOW_DISK};
    const uint64_t failovers = c->w.counts->failovers;
    const int count = between(c, 1, 4);
    const bool is_orderly = chance(c, 250);
    int early = 0;

    c->tally->episodes++;
    for (int i = 0; i < count; i++) {
        const enum event event = is_orderly ? orderly[between(c, 0, FLY_ARRAY_COUNT(orderly) - 1)]
                                            : (enum event)between(c, 0, EVENTS - 1);
        const int node = choose_node(c);
        const struct peer *p = &c->peers[node];
        if (p->m.phase != SERVING || p->m.evacuating_ms != 0 || p->isolated || p->stall_ms != 0) {
            continue;
        }
        const bool recent = c->w.now_ms - c->event_ms < NOTICED_MS;
        c->excused =
            c->excused || recent || (any_is_down(c) && (event >= CRASH || event == UPGRADE));
        c->overlapped = i > 0;
        early = i == 0 || chance(c, 300) ? node : early;
        happen(c, event, node);
        wait_ms(c, chance(c, 250) ? between(c, 0, 10 * SECOND) : between(c, 25, 130) * SECOND);
    }
    check(&c->w, count > 1 || c->sudden || c->w.counts->failovers == failovers,
          "a planned event has caused a failover");
    if (chance(c, 600)) { /* one host is back before the others */
        c->overlapped = true;
        recover_host(c, early);
        wait_ms(c, between(c, 10, 60) * SECOND);
    }
    if (!is_orderly) {
        test_survival(c);
    }
    c->tally->waits += shop_waits(c);
    await_protection(c);
}

void play_double_fault(struct cluster *c)
{
    static const enum event of_standby[] = {SHUT_DOWN, SHUT_DOWN, FILL_DISK,
                                            SLOW_DISK, CUT_POWER, ISOLATE};
    static const enum event of_primary[] = {SHUT_DOWN, SHUT_DOWN, SHUT_DOWN,
                                            CUT_POWER, ISOLATE,   FAIL_DISK};
    const int primary = (int)entry_of(c->stored[SHOP])->primary - 1;
    const int standby = (int)entry_of(c->stored[SHOP])->standby - 1;

    c->tally->episodes++;
    c->excused = c->overlapped = true;
    happen(c, of_standby[between(c, 0, FLY_ARRAY_COUNT(of_standby) - 1)], standby);
    wait_ms(c, between(c, 0, 70 * SECOND));
    happen(c, of_primary[between(c, 0, FLY_ARRAY_COUNT(of_primary) - 1)], primary);
    while (c->peers[primary].m.evacuating_ms != 0 || c->peers[standby].m.evacuating_ms != 0) {
        tick(c);
    }
    wait_ms(c, between(c, 0, 40 * SECOND));
    recover_host(c, standby);
    wait_ms(c, between(c, 20, 60) * SECOND);
    c->tally->waits += shop_waits(c);
    await_protection(c);
}

void play_joint_reboot(struct cluster *c)
{
    const int primary = (int)entry_of(c->stored[SHOP])->primary - 1;
    const int first = between(c, 0, (int)c->w.count - 1);

    c->tally->episodes++;
    c->excused = c->overlapped = true;
    for (int i = 0; i < (int)c->w.count; i++) {
        const int node = (first + i) % (int)c->w.count;
        if (c->peers[node].m.phase == SERVING) {
            happen(c, SHUT_DOWN, node);
            wait_ms(c, chance(c, 500) ? 0 : between(c, 0, 12 * SECOND));
        }
    }
    wait_ms(c, EVACUATE_MS);
    for (int i = 0; i < (int)c->w.count; i++) {
        if (i != primary) {
            recover_host(c, i);
        }
    }
    wait_ms(c, between(c, 20, 60) * SECOND);
    c->tally->waits += shop_waits(c);
    await_protection(c);
}

void play_long_absence(struct cluster *c)
{
    const uint32_t lost = entry_of(c->stored[SHOP])->standby;

    happen(c, chance(c, 500) ? CUT_POWER : SHUT_DOWN, (int)lost - 1);
    wait_ms(c, STANDBYS_LOST_MS - SECOND);
    check(&c->w, entry_of(c->stored[SHOP])->standby == lost, "the standby is replaced too early");
    wait_ms(c, EVACUATE_MS);
    check(&c->w, entry_of(c->stored[SHOP])->standby != lost && has_current_standby(c),
          "the standby's host has been gone for ten minutes, and is not replaced");
    c->tally->replacements++;
    await_protection(c);
}

void play_lost_root(struct cluster *c)
{
    happen(c, STORE_LOCAL, between(c, 0, (int)c->w.count - 1));
    wait_ms(c, NOTICED_MS);
    happen(c, REMOVE, 0);
    wait_ms(c, between(c, 0, 60 * SECOND));
    await_protection(c);
}
