/* eras - drives node/cluster/managed_etcd as founder.c and rescue.c do, and watches both stores. */
#include <string.h>

#include "tests/sim/failover/cluster.h"

enum {
    SUCCESSOR = 1,   /* the node with the lowest slice after the first */
    GOSSIP_MS = 500, /* until a node that has started has heard of the others */
    ANSWER_MS = 5000,
};

bool knows_losses(const struct cluster *c, int node)
{
    return c->w.now_ms >= c->peers[node].told_ms;
}

bool is_behind(const struct cluster *c, int node)
{
    return c->era > 1 && c->peers[node].era < c->era;
}

void swap_stores(struct cluster *c)
{
    const struct former_store former = c->former;

    memcpy(c->former.members, c->members, sizeof c->members);
    c->former.member_count = c->member_count;
    c->former.era = c->era;
    memcpy(c->members, former.members, sizeof c->members);
    c->member_count = former.member_count;
    c->era = former.era;
}

static bool knows_members(const struct cluster *c, int node)
{
    return c->w.now_ms >= c->peers[node].m.began_ms + GOSSIP_MS;
}

static struct council_copy copy_of(const struct cluster *c, int node)
{
    const struct peer *p = &c->peers[node];
    const bool has_successor = c->peers[0].forgotten && knows_losses(c, node);

    return (struct council_copy){.slice = (uint32_t)node + 1,
                                 .answered = true,
                                 .may_sit = true,
                                 .seat = p->last_seat,
                                 .revision = p->commit,
                                 .shares = p->shares || p->m.together,
                                 .era = p->era,
                                 .key_home = has_successor ? SUCCESSOR + 1 : 1};
}

static void begin_era(struct cluster *c, int node, uint32_t seat)
{
    struct peer *p = &c->peers[node];

    check(&c->w, council_era(seat) > c->era, "two stores have the same era");
    swap_stores(c);
    c->era = p->era = council_era(seat);
    c->members[0] = (struct council_member){.id = ++c->serial, .node = id_of(node), .seat = seat};
    c->member_count = 1;
    p->seat = p->last_seat = seat;
    p->seated_ms = c->members_ms = c->w.now_ms;
}

/* The successor does not look at the seats in gossip, which may be outdated by any time. */
static void search(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];
    struct memory *m = &p->m;

    if (m->search_ms == 0) {
        m->search_ms = c->w.now_ms + ANSWER_MS;
        memset(m->copies, 0, sizeof m->copies);
    }
    for (int i = 1; i < HOSTS_MAX; i++) {
        if (!m->copies[i - 1].answered && connected(c, node, i) && chance(c, 200)) {
            m->copies[i - 1] = copy_of(c, i);
        }
    }
    if (c->w.now_ms < m->search_ms) {
        return;
    }
    m->search_ms = 0;
    const enum council_finding finding =
        council_seek_store(m->copies, HOSTS_MAX - 1, SUCCESSOR + 1);
    c->tally->stores_found += finding == COUNCIL_STORE_MAY_EXIST;
    if (finding == COUNCIL_NO_STORE) {
        trace(c, "n%d founds a store as the successor", node);
        begin_era(c, node, council_first_seat(m->copies, HOSTS_MAX - 1, 1));
        p->founded = true;
        c->tally->second_foundings++;
    }
}

void eras_turn(struct cluster *c, int node, bool may_found)
{
    struct peer *p = &c->peers[node];

    for (int i = 0; i < HOSTS_MAX && knows_members(c, node); i++) {
        const uint32_t era = p->m.rumors[i].known ? council_era(p->m.rumors[i].node.seat) : 0;
        p->era = era > p->era ? era : p->era;
    }
    if (c->plays_stops && c->era == 1 && node == SUCCESSOR && c->peers[0].forgotten &&
        knows_losses(c, node) && may_found && p->m.phase == SERVING && !p->m.together) {
        search(c, node);
    } else {
        p->m.search_ms = 0;
    }
}

void rescue_store(struct cluster *c, int node)
{
    struct council_copy copies[HOSTS_MAX] = {{.answered = false}};
    int nodes[HOSTS_MAX];
    size_t count = 0;
    uint64_t commit = 0;

    for (int i = 0; i < (int)c->w.count; i++) {
        if (!c->peers[i].forgotten) {
            copies[count] = connected(c, node, i) ? copy_of(c, i) : copies[count];
            commit = copies[count].revision > commit ? copies[count].revision : commit;
            nodes[count++] = i;
        }
    }
    const size_t newest = council_newest_copy(copies, count);
    const bool is_empty = council_all_local(copies, count);
    for (int i = 0; i < HOSTS_MAX; i++) {
        check(&c->w, !is_empty || !c->peers[i].retired, "the rescue drops the retired slice");
    }
    check(&c->w, is_empty || newest < count, "no running node has a copy of the store");
    const int heir = nodes[is_empty ? council_empty_heir(copies, count) : newest];
    check(&c->w, is_empty || c->peers[heir].commit == commit, "the rescue loses more than it must");
    trace(c, "== the store is rescued on n%d", heir);
    c->tally->rescues++;
    c->tally->former_members += !is_empty && c->peers[heir].seat == 0;
    begin_era(c, heir, council_first_seat(copies, count, 1));
    c->former.was_rescued = true;
    for (int i = 0; i < HOSTS_MAX; i++) { /* the copy lacks the last changes of leaders */
        c->peers[i].former_term = c->peers[i].term;
        c->peers[i].term -= c->peers[i].shares ? c->peers[i].term / 2 : 0;
    }
}

/* --- checks --- */

/* Whether the node reaches a majority of the former store, and would use it. */
static bool uses_former_store(const struct cluster *c, int node)
{
    size_t reached = 0;

    for (size_t i = 0; i < c->former.member_count; i++) {
        const struct council_member *m = &c->former.members[i];
        reached += connected(c, node, m->node.bytes[0]) &&
                   c->peers[m->node.bytes[0]].seat == m->seat &&
                   council_may_use(c->peers[node].era, m->seat, knows_members(c, node));
    }
    return 2 * reached > c->former.member_count;
}

/* A node that was cut off may have led there meanwhile, but nobody must follow it. */
static void check_leaders(struct cluster *c, int node)
{
    const struct peer *p = &c->peers[node];
    const int leader = p->leader;

    if (p->m.phase == OFF || !p->shares || leader == NOBODY || leader == node ||
        !uses_former_store(c, node)) {
        return;
    }
    check(&c->w, !wired(c, node, leader) || c->w.now_ms < p->recovered_ms + SECOND,
          "the slice of n%d has two leaders: n%d, and n%d in the former store", node, leader, node);
    check(&c->w, p->term > p->former_term + 1,
          "the slice of n%d has two leaders, and that of the former store has the higher term",
          node);
    c->tally->returns++;
}

void check_stores(struct cluster *c)
{
    c->commit++;
    for (size_t i = 0; i < c->member_count; i++) {
        const int node = c->members[i].node.bytes[0];
        if (member_runs(c, &c->members[i]) && quorate(c, node)) {
            c->peers[node].commit = c->commit;
        }
    }
    for (int i = 0; i < HOSTS_MAX && c->era > 1; i++) {
        const struct peer *p = &c->peers[i];
        check(&c->w,
              c->former.was_rescued || p->forgotten || p->seat == 0 ||
                  council_era(p->seat) == c->era,
              "two stores exist: n%d has a member of the first node's", i);
        check_leaders(c, i);
    }
}
