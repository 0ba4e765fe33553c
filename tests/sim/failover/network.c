/* network - episodes in which the network or the power fails, and no host is broken. */
#include "node/platform/apps/core/standby/standbys.h"
#include "tests/sim/failover/cluster.h"

enum { INBOUND = 1, OUTBOUND = 2, ALL_HOSTS = (1 << HOSTS_MAX) - 1 };
enum { LAPSE_MS = 12000 }; /* longer than a lease, and shorter than a failover */

static const Fly__V1__AppStandby *shop_entry(const struct cluster *c)
{
    return entry_of(c->stored[SHOP]);
}

static int choose_member(struct cluster *c)
{
    int node = 0;

    do {
        node = between(c, 0, (int)c->w.count - 1);
    } while (!c->peers[node].member);
    return node;
}

/* `others` has a bit for each host. */
static void add_rules(bool rules[HOSTS_MAX][HOSTS_MAX], int node, int others, int directions)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (i != node && (others >> i & 1) != 0) {
            rules[i][node] = (directions & INBOUND) != 0;
            rules[node][i] = (directions & OUTBOUND) != 0;
        }
    }
}

/* The apps need not serve meanwhile. */
static void wait_excused(struct cluster *c, int64_t ms)
{
    c->excused = c->overlapped = c->sudden = true;
    c->event_ms = c->w.now_ms + ms;
    wait_ms(c, ms);
}

/* --- firewalls --- */

static uint32_t count_slots(const struct cluster *c, int host)
{
    uint32_t count = 0;

    for (int app = 0; app < APPS; app++) {
        const Fly__V1__App *record = c->peers[host].records[app];
        if (record != NULL) {
            count += app_slots(record, NULL, (uint32_t)host + 1, SLOTS_ACTIVE);
        }
    }
    return count;
}

/* The hosts in `spared` must keep their replicas. */
static void endure_firewall(struct cluster *c, int spared)
{
    const int64_t until_ms = c->w.now_ms + between(c, 25, 70) * (int64_t)SECOND;
    uint32_t slots[HOSTS_MAX];

    for (int i = 0; i < HOSTS_MAX; i++) {
        slots[i] = count_slots(c, i);
    }
    c->firewall.is_up = true;
    c->excused = c->overlapped = c->sudden = spared != ALL_HOSTS;
    c->event_ms = c->excused ? until_ms : c->event_ms;
    while (c->w.now_ms < until_ms) {
        int coordinators = 0;
        tick(c);
        for (int i = 0; i < HOSTS_MAX; i++) {
            if (coordinator_may_decide(c, i) && quorate(c, i)) {
                coordinators++;
            }
            check(&c->w, (spared >> i & 1) == 0 || count_slots(c, i) >= slots[i],
                  "n%d is healthy, and a firewall has cost it a replica", i);
        }
        check(&c->w, coordinators <= 1, "two coordinators can commit");
    }
}

/* What `doctor` says must be true. */
static void check_diagnosis(const struct cluster *c, bool must_notice)
{
    bool noticed = false;

    for (int i = 0; i < HOSTS_MAX; i++) {
        for (int k = 0; k < HOSTS_MAX; k++) {
            const bool lost =
                fallback_udp_is_lost(&c->peers[i].m.fallbacks[k], FALLBACK_TO, c->w.now_ms);
            check(&c->w, !lost || c->firewall.drops_udp[i][k], "n%d blames UDP, which works", i);
            noticed = noticed || lost;
        }
    }
    check(&c->w, noticed || !must_notice, "no node notices that UDP is lost");
}

static void play_firewall(struct cluster *c)
{
    const int node = choose_member(c);
    const int others = chance(c, 650) ? ALL_HOSTS : 1 << choose_member(c);
    const int tcp = chance(c, 400) ? between(c, INBOUND, INBOUND | OUTBOUND) : 0;
    const int udp = tcp == 0 || chance(c, 400) ? between(c, INBOUND, INBOUND | OUTBOUND) : 0;
    const int affected = 1 << node | (others == ALL_HOSTS ? 0 : others);

    c->firewall.defeats_gossip = tcp == 0 && chance(c, 400);
    trace(c, "== n%d gets a firewall towards %x: UDP %d, TCP %d%s", node, (unsigned)others, udp,
          tcp, c->firewall.defeats_gossip ? ", and gossip finds no other way" : "");
    add_rules(c->firewall.drops_udp, node, others, udp);
    add_rules(c->firewall.drops_tcp, node, others, tcp);
    const bool is_harmless = tcp == 0 && !c->firewall.defeats_gossip;
    endure_firewall(c, is_harmless ? ALL_HOSTS : ALL_HOSTS & ~affected);
    check_diagnosis(c, is_harmless && others == ALL_HOSTS);
    c->firewall = (struct firewall){.is_up = false};
    c->tally->firewalls++;
}

/* --- leases --- */

static void isolate_all(struct cluster *c, bool isolated)
{
    trace(c, "== the switch %s", isolated ? "fails" : "works");
    for (int i = 0; i < HOSTS_MAX; i++) {
        c->peers[i].isolated = isolated;
    }
}

static void play_failing_switch(struct cluster *c)
{
    const uint64_t epoch = shop_entry(c)->epoch;

    for (int i = 0; i < LAPSES_FOR_FAILOVER; i++) {
        isolate_all(c, true);
        wait_excused(c, between(c, LAPSE_MS, 40 * SECOND));
        isolate_all(c, false);
        wait_excused(c, between(c, 8, 25) * (int64_t)SECOND);
    }
    check(&c->w, shop_entry(c)->epoch == epoch, "a lost quorum has cost the primary its role");
}

/* The primary is back each time before a failover could end. A stalling one never gets far enough
 * to serve again. */
static void play_unsteady_primary(struct cluster *c)
{
    const uint64_t epoch = shop_entry(c)->epoch;
    struct peer *primary = &c->peers[shop_entry(c)->primary - 1];
    const bool stalls = chance(c, 500);

    for (int i = 0; i < 2 * LAPSES_FOR_FAILOVER && shop_entry(c)->epoch == epoch; i++) {
        trace(c, "== the primary is cut off");
        primary->isolated = true;
        wait_excused(c, LAPSE_MS);
        primary->isolated = false;
        wait_excused(c, stalls ? 1500 : 20 * SECOND);
    }
    check(&c->w, shop_entry(c)->epoch > epoch, "the primary keeps losing its lease, and stays");
    c->tally->unsteady_primaries++;
}

/* --- blackouts --- */

static void black_out(struct cluster *c, int late, int64_t delay_ms)
{
    trace(c, "== all hosts lose power");
    for (int i = 0; i < (int)c->w.count; i++) {
        if (c->peers[i].member) {
            stop_node(c, i, true);
            c->peers[i].start_ms = c->w.now_ms + 40 * (int64_t)SECOND +
                                   (i == late ? delay_ms : between(c, 0, 3 * SECOND));
        }
    }
    wait_excused(c, 60 * (int64_t)SECOND + delay_ms);
}

static void play_late_boot(struct cluster *c)
{
    const Fly__V1__AppStandby *before = shop_entry(c);
    const int late = chance(c, 500) ? (int)before->standby - 1 : choose_member(c);

    black_out(c, late,
              chance(c, 100) ? STANDBYS_LOST_MS - 20 * SECOND : between(c, 20, 60) * SECOND);
    const Fly__V1__AppStandby *after = shop_entry(c);
    check(&c->w,
          after->standby == (after->epoch == before->epoch ? before->standby : before->primary),
          "a host that boots late has lost its copy");
    c->tally->late_boots++;
}

static void play_interrupted_shutdown(struct cluster *c)
{
    const uint64_t epoch = shop_entry(c)->epoch;
    const int primary = (int)shop_entry(c)->primary - 1;

    trace(c, "== n%d shuts down", primary);
    c->peers[primary].m.evacuating_ms = c->w.now_ms;
    c->w.hosts[primary].shuts_down = true;
    while (shop_entry(c)->move == 0) {
        check(&c->w, c->peers[primary].m.phase == SERVING, "a shutdown begins no move");
        wait_excused(c, TICK_MS);
    }
    black_out(c, NOBODY, 0);
    check(&c->w, shop_entry(c)->epoch == epoch, "the move of a shutdown resumes after the boot");
}

void play_network_fault(struct cluster *c)
{
    c->tally->episodes++;
    if (!c->has[SHOP] || chance(c, 450)) {
        play_firewall(c);
    } else if (chance(c, 350)) {
        play_late_boot(c);
    } else if (c->max_loss_ms == 0 && chance(c, 550)) {
        play_unsteady_primary(c);
    } else if (chance(c, 600)) {
        play_failing_switch(c);
    } else {
        play_interrupted_shutdown(c);
    }
    await_protection(c);
}
