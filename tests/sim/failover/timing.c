/* timing - how long a single fault may interrupt a shop with a synchronous standby. */
#include "tests/sim/failover/cluster.h"

enum { PAUSE_MAX_MS = 4000, OUTAGE_MAX_MS = 10000, SYNC_MAX_MS = 600, NOTICE_MS = 1100 };

/* The longest time without a write on this host during the next 20 s. */
static int64_t measure_pause(struct cluster *c, int host)
{
    int64_t longest_ms = 0;

    for (const int64_t until_ms = c->w.now_ms + 20 * (int64_t)SECOND; c->w.now_ms < until_ms;) {
        const int64_t pause_ms = c->w.now_ms - c->w.hosts[host].disk.written_ms;
        longest_ms = pause_ms > longest_ms ? pause_ms : longest_ms;
        tick(c);
    }
    return longest_ms;
}

static void fail_suddenly(struct cluster *c, int node, bool halts)
{
    c->sudden = true;
    c->event_ms = c->w.now_ms;
    c->peers[node].silence_ms = NOTICE_MS;
    stop_node(c, node, halts);
}

void play_timed_fault(struct cluster *c)
{
    const Fly__V1__AppStandby *before = entry_of(c->stored[SHOP]);
    const int primary = (int)before->primary - 1;
    const int standby = (int)before->standby - 1;

    c->tally->episodes++;
    c->decides_at_once = true;
    if (chance(c, 330)) {
        const int node = chance(c, 700) ? primary : standby;
        fail_suddenly(c, node, false);
        c->peers[node].start_ms = c->w.now_ms + 4 * (int64_t)SECOND;
        check(&c->w, measure_pause(c, primary) <= SYNC_MAX_MS, "a node's restart pauses the shop");
        check(&c->w, entry_of(c->stored[SHOP])->stream == before->stream,
              "a node's restart ends the stream");
    } else if (chance(c, 500)) {
        fail_suddenly(c, standby, true);
        check(&c->w, measure_pause(c, primary) <= PAUSE_MAX_MS,
              "a lost standby pauses the shop for over 4 s");
    } else {
        fail_suddenly(c, primary, true);
        wait_ms(c, OUTAGE_MAX_MS +
                       (takeover_seconds(c->stored[SHOP]->protection) - TAKEOVER_MIN_S) * SECOND);
        check(&c->w, app_serves(c, SHOP), "the shop does not serve 7 s after the takeover time");
    }
    c->decides_at_once = false;
    await_protection(c);
}
