/* gossip - what each node knows of the others. News is late, and a death is noticed in seconds. */
#include "tests/sim/failover/cluster.h"

static void hear(struct cluster *c, struct rumor *r, int node)
{
    const struct peer *p = &c->peers[node];
    const int64_t now_ms = c->w.now_ms;

    r->node =
        (struct council_node){.id = id_of(node),
                              .lives = true,
                              .may_sit = true,
                              .seat = p->seat,
                              .since_ms = r->known && r->node.lives ? r->node.since_ms : now_ms,
                              .stops = p->m.hands_over,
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
        r->node.seat = left ? p->seat : r->node.seat;
        r->node.since_ms = c->w.now_ms;
    }
}

void gossip_turn(struct cluster *c, int node)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        struct rumor *r = &c->peers[node].m.rumors[i];
        if (!c->peers[i].member) {
            r->known = r->serving = r->leads_root = r->node.lives = false;
        } else if (!connected(c, node, i)) {
            hear_of(c, node, i);
            miss(c, node, i);
        } else if (i == node || chance(c, 500) || c->w.now_ms > r->heard_ms + 300) {
            hear(c, r, i);
        }
        r->node.forgotten = c->peers[i].forgotten;
        r->served_ms = r->serving ? c->w.now_ms : r->served_ms;
    }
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
