/* gossip - what each node knows of the others. News is late, and a death is noticed in seconds. */
#include "node/platform/apps/core/leases.h"
#include "tests/sim/failover/cluster.h"

/* A member that etcd has removed keeps ending, once a member that it knows has told it so. */
static bool member_fails(const struct cluster *c, int node)
{
    const uint32_t seat = c->peers[node].seat;
    bool is_told = false;

    for (size_t i = 0; i < c->member_count; i++) {
        const struct council_member *m = &c->members[i];
        if (m->seat == seat) {
            return false;
        }
        is_told = is_told || (m->seat < seat && council_era(m->seat) == council_era(seat) &&
                              member_runs(c, m) && connected(c, node, m->node.bytes[0]));
    }
    return is_told;
}

static void hear(struct cluster *c, struct rumor *r, int node)
{
    const struct peer *p = &c->peers[node];
    const int64_t now_ms = c->w.now_ms;

    r->node = (struct council_node){
        .id = id_of(node),
        .lives = true,
        .may_sit = true,
        .seat = p->seat,
        .fails = member_fails(c, node),
        .since_ms = r->known && r->node.lives ? r->node.since_ms : now_ms,
        .stops = p->m.hands_over,
        .holds_lease = leases_on_primary(p->records[SHOP], (uint32_t)node + 1),
        .together = p->m.together};
    r->served_ms = r->known ? r->served_ms : now_ms;
    r->known = true;
    r->serving = p->m.phase == SERVING && p->leader == node;
    r->shares = p->shares || p->m.together;
    r->suspends = p->m.suspends;
    r->leads_root = c->peers[0].leader == node;
    r->choice = p->choice;
    r->heard_ms = now_ms;
}

/* A node that has just started learns of the absent ones from the others. */
static void hear_of(struct cluster *c, int node, int absent)
{
    struct rumor *r = &c->peers[node].m.rumors[absent];

    for (int i = 0; i < HOSTS_MAX && !r->known; i++) {
        if (connected(c, node, i) && c->peers[i].m.rumors[absent].known) {
            *r = c->peers[i].m.rumors[absent];
            r->node.since_ms = r->served_ms = c->w.now_ms;
        }
    }
}

static void miss(struct cluster *c, int node, int absent)
{
    struct rumor *r = &c->peers[node].m.rumors[absent];
    const struct peer *p = &c->peers[absent];
    const bool left = p->left && !c->peers[node].isolated;

    if (r->node.lives && (left || c->w.now_ms >= r->heard_ms + p->silence_ms)) {
        r->node.lives = r->serving = r->leads_root = false;
        r->node.left = left;
        r->node.stops = r->node.stops || left;
        r->node.seat = left ? p->seat : r->node.seat;
        r->node.since_ms = c->w.now_ms;
    }
}

/* Sends one datagram, as node_fallback.c does. Returns whether it arrives. */
static bool deliver(struct cluster *c, int from, int to)
{
    struct fallback *sender = &c->peers[from].m.fallbacks[to];
    struct fallback *receiver = &c->peers[to].m.fallbacks[from];
    const bool alive = c->peers[from].m.rumors[to].node.lives;
    const bool by_udp = wired(c, from, to) && !c->firewall.drops_udp[from][to];

    if (c->firewall.defeats_gossip || !connected(c, from, to) ||
        !fallback_sends_copies(sender, alive, c->w.now_ms)) {
        return by_udp;
    }
    if (fallback_is_needed(sender, alive, c->w.now_ms)) {
        fallback_note_request(receiver, c->w.now_ms);
    }
    fallback_note_copy(receiver, FALLBACK_FROM, by_udp, c->w.now_ms);
    fallback_note_copy(sender, FALLBACK_TO, by_udp, c->w.now_ms);
    fallback_note_call(sender, true, c->w.now_ms);
    return true;
}

static bool ping(struct cluster *c, int from, int to)
{
    return deliver(c, from, to) && deliver(c, to, from);
}

static bool probe(struct cluster *c, int node, int other)
{
    if (!c->firewall.is_up || node == other) {
        return wired(c, node, other);
    }
    bool answered = ping(c, node, other);
    for (int i = 0; i < HOSTS_MAX && !answered && !c->firewall.defeats_gossip; i++) {
        answered = i != node && i != other && ping(c, node, i) && ping(c, i, other);
    }
    return answered;
}

void gossip_turn(struct cluster *c, int node)
{
    struct mandate_census census = {0};

    for (int i = 0; i < HOSTS_MAX; i++) {
        struct rumor *r = &c->peers[node].m.rumors[i];
        if (!c->peers[i].member) {
            r->known = r->serving = r->leads_root = r->node.lives = false;
        } else if (!probe(c, node, i)) {
            hear_of(c, node, i);
            miss(c, node, i);
        } else if (i == node || chance(c, 500) || c->w.now_ms > r->heard_ms + 300) {
            hear(c, r, i);
        }
        r->node.forgotten = c->peers[i].forgotten && knows_losses(c, node);
        r->served_ms = r->serving ? c->w.now_ms : r->served_ms;
        if (r->known && !r->node.left) {
            mandate_count(&census, &(struct mandate_peer){.slice = (uint32_t)i + 1,
                                                          .alive = r->node.lives,
                                                          .answers = connected(c, node, i)});
        }
    }
    c->peers[node].m.in_minority = c->peers[node].shares && mandate_is_minority(&census);
}

const struct rumor *gossip_root(const struct cluster *c, int node)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        const struct rumor *r = &c->peers[node].m.rumors[i];
        if ((r->leads_root || c->peers[0].forgotten) && r->serving) {
            return r;
        }
    }
    return NULL;
}
