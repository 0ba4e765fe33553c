/* retired - a peer is removed, and its slice stays in the store. */
#include "tests/sim/failover/cluster.h"

enum { TAKEN_OVER_MS = 15000, LOCAL_MS = 120000 };

/* Every running peer has its slice at home, but the rescue must not begin an empty store. */
static void lose_quorum(struct cluster *c, int survivor)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (i != survivor && c->peers[i].member) {
            stop_node(c, i, true);
        }
    }
    wait_ms(c, TAKEN_OVER_MS);
    rescue_store(c, survivor);
}

/* The other slices go home, which the retired one cannot. */
static void choose_local(struct cluster *c, int slice)
{
    const int node = (slice + between(c, 1, HOSTS_MAX - 1)) % HOSTS_MAX;

    trace(c, "== n%d gets `store local`", node);
    check(&c->w, seats_choose(c, node, true), "`store local` is refused");
    wait_ms(c, LOCAL_MS);
    check(&c->w, !c->peers[node].shares, "the slice of n%d has not gone home", node);
    check(&c->w, is_led(c, slice), "nobody serves the retired slice after `store local`");
    if (c->member_count == COUNCIL_LEAST && chance(c, 500)) {
        lose_quorum(c, node);
    }
    await_protection(c);
}

void play_retirement(struct cluster *c)
{
    const int node = between(c, 0, (int)c->w.count - 1);
    struct peer *p = &c->peers[node];

    if (c->w.count < HOSTS_MAX) {
        join_spare(c);
        await_protection(c);
    }
    if (chance(c, 700)) {
        shut_down(c, node);
    } else {
        stop_node(c, node, true);
    }
    wait_ms(c, TAKEN_OVER_MS);
    trace(c, "== n%d is revoked, and its slice is retired", node);
    p->member = false;
    p->retired = true;
    c->event_ms = c->w.now_ms;
    await_protection(c);
    if (chance(c, 500)) {
        choose_local(c, node);
    }
    c->tally->retirements++;
}
