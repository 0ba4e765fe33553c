/*
 * takeover - episodes in which a failover would do harm. The shop is owed throughout, so checks.c
 * finds an outage beside a host that could serve.
 */
#include "tests/sim/failover/cluster.h"

enum { FAILBACK_MS = 45000, NOTICE_MS = 1100 };

struct roles {
    int primary;
    int standby;
    uint64_t epoch;
};

static const Fly__V1__AppStandby *shop_entry(const struct cluster *c)
{
    return entry_of(c->stored[SHOP]);
}

static void note_event(struct cluster *c, int node, const char *text)
{
    trace(c, "== n%d %s", node, text);
    c->event_ms = c->w.now_ms;
}

static void lose(struct cluster *c, int node)
{
    note_event(c, node, "is lost");
    if (chance(c, 500)) {
        stop_node(c, node, true);
    } else {
        c->peers[node].isolated = true;
    }
}

static void bring_back(struct cluster *c, int node)
{
    note_event(c, node, "returns");
    c->peers[node].isolated = false;
    c->peers[node].recovered_ms = c->w.now_ms;
    if (c->peers[node].m.phase == OFF) {
        start_node(c, node);
    }
}

static void make_unfit(struct cluster *c, int node)
{
    c->peers[node].unfitness = (enum unfitness)between(c, CORDONED, LACKS_RELEASE);
    trace(c, "== n%d has unfitness %d", node, (int)c->peers[node].unfitness);
    check(&c->w, !coordinator_predicts_survival(c, SHOP),
          "the shop is said to survive, and its standby cannot run it");
    c->tally->unfit_standbys++;
}

static void play_unfit_standby(struct cluster *c, struct roles r)
{
    make_unfit(c, r.standby);
    lose(c, r.primary);
    wait_ms(c, between(c, 2 * SECOND, 40 * SECOND));
    if (chance(c, 700)) {
        bring_back(c, r.primary);
    } else {
        note_event(c, r.standby, "has room again");
        c->peers[r.standby].unfitness = FIT;
    }
    wait_ms(c, 35 * SECOND);
}

static void play_failback(struct cluster *c, struct roles r)
{
    c->peers[r.standby].unfitness = REFUSES;
    lose(c, r.primary);
    wait_ms(c, 35 * SECOND);
    check(&c->w, shop_entry(c)->epoch == r.epoch + 1, "the standby is not promoted");
    const bool is_hopeless = chance(c, 300);
    c->peers[r.primary].unfitness = is_hopeless ? CORDONED : FIT;
    bring_back(c, r.primary);
    for (int64_t waited_ms = 0; waited_ms < FAILBACK_MS; waited_ms += SECOND) {
        wait_ms(c, SECOND);
        check(&c->w,
              waited_ms < 2 * SECOND || shop_entry(c)->epoch > r.epoch + 1 ||
                  !coordinator_predicts_survival(c, SHOP),
              "the shop cannot start, and is said to survive");
    }
    check(&c->w, shop_entry(c)->epoch == r.epoch + (is_hopeless ? 1 : 2),
          "the shop does not move back exactly when that helps");
    c->tally->failbacks += !is_hopeless;
}

static void cut_link(struct cluster *c, int a, int b)
{
    trace(c, "== the link between n%d and n%d dies", a, b);
    c->firewall.is_up = true;
    c->firewall.drops_tcp[a][b] = c->firewall.drops_tcp[b][a] = true;
    c->firewall.drops_udp[a][b] = c->firewall.drops_udp[b][a] = true;
    c->event_ms = c->w.now_ms;
}

/* The primary keeps its role and its lease, even if it must first find another member of etcd. */
static void play_dead_link(struct cluster *c, struct roles r)
{
    const int count = (int)c->w.count;
    const int one = chance(c, 800) ? r.primary : r.standby;
    const bool is_stale = chance(c, 500);
    const bool is_unfit = !is_stale && chance(c, 500);

    c->rotation = chance(c, 600) ? (unsigned)r.standby : c->rotation;
    if (is_stale) {
        lose(c, r.standby);
        while (!entry_bars_failover(shop_entry(c))) {
            tick(c);
            check(&c->w, c->w.now_ms < c->event_ms + 120 * SECOND, "a lost standby stays current");
        }
        bring_back(c, r.standby);
    } else if (is_unfit) {
        make_unfit(c, r.standby);
    }
    cut_link(c, one,
             one == r.primary && chance(c, 700) ? r.standby
                                                : (one + between(c, 1, count - 1)) % count);
    if (chance(c, 400)) {
        c->peers[one].redial_ms = c->w.now_ms + between(c, SECOND, TAKEOVER_MIN_S * SECOND);
    }
    c->excused = false;
    wait_ms(c, between(c, 50, 110) * SECOND);
    check(&c->w, shop_entry(c)->epoch == r.epoch, "one dead link has cost the primary its role");
    c->tally->dead_links++;
}

/* TCP doubles its pauses, so it may stay silent for as long again as the link was down. */
static void play_short_outage(struct cluster *c, struct roles r)
{
    const int down_ms =
        (int)takeover_seconds(c->stored[SHOP]->protection) * SECOND - between(c, TICK_MS, SECOND);

    note_event(c, r.primary, "is cut off briefly");
    c->decides_at_once = c->excused = true;
    c->peers[r.primary].silence_ms = NOTICE_MS;
    c->peers[r.primary].isolated = true;
    wait_ms(c, down_ms);
    bring_back(c, r.primary);
    for (int i = 0; i < HOSTS_MAX; i++) {
        c->firewall.drops_tcp[i][r.primary] = c->firewall.drops_tcp[r.primary][i] = i != r.primary;
    }
    wait_ms(c, between(c, 0, down_ms));
    c->firewall = (struct firewall){.is_up = false};
    wait_ms(c, 20 * SECOND);
    check(&c->w, shop_entry(c)->epoch == r.epoch, "an outage of %d ms has caused a promotion",
          down_ms);
    c->decides_at_once = false;
}

void play_doubtful_takeover(struct cluster *c)
{
    const Fly__V1__AppStandby *e = shop_entry(c);
    const struct roles r = {(int)e->primary - 1, (int)e->standby - 1, e->epoch};

    if (chance(c, 200)) {
        make_unfit(c, r.standby);
        play_episode(c);
        return;
    }
    c->tally->episodes++;
    c->overlapped = c->sudden = true;
    if (c->w.wants_sync && chance(c, 200)) {
        play_short_outage(c, r);
    } else if (chance(c, 500)) {
        play_dead_link(c, r);
    } else if (chance(c, 500)) {
        play_unfit_standby(c, r);
    } else {
        play_failback(c, r);
    }
    c->firewall = (struct firewall){.is_up = false};
    await_protection(c);
}
