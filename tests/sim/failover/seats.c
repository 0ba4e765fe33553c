/* seats - drives node/cluster/managed_etcd as node/cluster/managed_etcd/seating.c and chair.c do,
 * and moves the slices. */
#include <string.h>

#include "node/cluster/managed_etcd/council_logs.h"
#include "node/platform/apps/core/leases.h"
#include "tests/sim/failover/cluster.h"

enum {
    TELL_MS = 2000,
    HAND_OVER_MS = 2000,
    LEAVE_MS = 10000,
    REFUSES_MS = 5000, /* etcd counts a member as healthy only after this time */
};

static enum council_leases leases_of(const struct cluster *c, int node)
{
    const struct peer *p = &c->peers[node];
    const Fly__V1__App *worker = p->records[WORKER];

    return council_leases(leases_on_volumes(p->records[SHOP]),
                          worker != NULL && leases_on_replicas(worker), p->m.together);
}

static bool has_member(const struct cluster *c, int node)
{
    const struct node_id id = id_of(node);

    for (size_t i = 0; i < c->member_count; i++) {
        if (council_is_node(&c->members[i].node, &id)) {
            return true;
        }
    }
    return false;
}

/* The view lasts until the next call. */
static struct council_view look(const struct cluster *c, int node)
{
    static struct council_node nodes[HOSTS_MAX];
    const struct memory *m = &c->peers[node].m;
    struct council_view v = {.nodes = nodes,
                             .members = c->members,
                             .member_count = c->member_count,
                             .wanted = council_is_local(c->peers[node].choice) ? 0 : COUNCIL_LEAST,
                             .now_ms = c->w.now_ms,
                             .began_ms = m->began_ms,
                             .strange_ms =
                                 c->members_ms > m->began_ms ? c->members_ms : m->began_ms,
                             .leases = leases_of(c, node)};

    for (int i = 0; i < HOSTS_MAX; i++) {
        if (m->rumors[i].known) {
            nodes[v.node_count++] = m->rumors[i].node;
        } else if (!c->peers[i].retired) {
            v.absent += c->peers[i].leader != NOBODY && connected(c, node, c->peers[i].leader);
            v.missing += c->peers[i].member && !c->peers[i].forgotten && has_member(c, i);
        }
    }
    for (size_t i = 0; i < c->member_count; i++) {
        v.revoked[i] = !c->peers[c->members[i].node.bytes[0]].member;
    }
    return v;
}

/* --- etcd's members --- */

static void sit(struct cluster *c, int node, uint32_t seat)
{
    c->peers[node].seat = seat;
    c->peers[node].seated_ms = c->w.now_ms;
    if (seat != 0) {
        c->peers[node].last_seat = seat;
        c->peers[node].commit = 0;
    }
}

static void add_member(struct cluster *c, int node, bool learns)
{
    c->serial++;
    c->members[c->member_count++] =
        (struct council_member){.id = c->serial,
                                .node = id_of(node),
                                .seat = c->era << COUNCIL_ERA_SHIFT | c->serial,
                                .learns = learns};
}

/* etcd refuses to remove a running voter unless a majority of the others has been healthy. */
static bool remove_member(struct cluster *c, const struct council_member *gone)
{
    const size_t at = (size_t)(gone - c->members);
    size_t others = 0;
    size_t healthy = 0;

    for (size_t i = 0; i < c->member_count; i++) {
        const struct council_member *m = &c->members[i];
        const bool counts = i != at && !m->learns;
        others += counts;
        healthy += counts && member_runs(c, m) &&
                   c->w.now_ms >= c->peers[m->node.bytes[0]].seated_ms + REFUSES_MS;
    }
    if (!gone->learns && member_runs(c, gone) && 2 * healthy <= others) {
        return false;
    }
    c->member_count--;
    memmove(&c->members[at], &c->members[at + 1], (c->member_count - at) * sizeof c->members[0]);
    return true;
}

static void act(struct cluster *c, int node, struct council_step step)
{
    static const char *const names[] = {"",         "founds",  "adds",   "seats",
                                        "promotes", "removes", "unseats"};
    const int other = step.member != NULL ? step.member->node.bytes[0]
                      : step.node != NULL ? step.node->id.bytes[0]
                                          : node;

    if (step.act == COUNCIL_SEATS || step.act == COUNCIL_UNSEATS) {
        const uint32_t seat =
            step.act == COUNCIL_SEATS && step.member != NULL ? step.member->seat : 0;
        const bool is_lost = c->peers[node].forgotten && knows_losses(c, other);
        if (connected(c, node, other) && council_obeys(c->peers[other].era, seat, is_lost)) {
            sit(c, other, seat);
            trace(c, "n%d %s n%d", node, names[step.act], other);
        }
        return;
    }
    if (step.act == COUNCIL_FOUNDS && node == 0 && !c->peers[node].founded) {
        add_member(c, node, false);
        sit(c, node, c->members[0].seat);
        c->peers[node].founded = true;
    } else if (step.act == COUNCIL_ADDS && quorate(c, node)) {
        add_member(c, other, true);
    } else if (step.act == COUNCIL_PROMOTES && quorate(c, node) && member_runs(c, step.member)) {
        c->members[step.member - c->members].learns = false;
    } else if (step.act != COUNCIL_REMOVES || step.member == NULL || !quorate(c, node) ||
               !remove_member(c, step.member)) {
        return;
    }
    trace(c, "n%d %s the member of n%d", node, names[step.act], other);
    c->members_ms = c->w.now_ms;
}

/* --- where logs belong --- */

static void decide(struct cluster *c, int node)
{
    struct memory *m = &c->peers[node].m;
    const struct council_view v = look(c, node);
    const struct council_step next = council_next(&v);
    const bool together = council_together(&v, m->together);

    if (m->together && !together) {
        trace(c, "n%d sends the logs home", node);
        check(&c->w, !leases_on_volumes(c->peers[node].records[SHOP]),
              "the cluster leaves etcd before failover is suspended");
        c->tally->homes++;
    }
    m->together = together;
    m->suspends = council_suspends(&v);
    m->step_ms = c->w.now_ms + SECOND;
    act(c, node, next);
}

static void decide_in_own_era(struct cluster *c, int node)
{
    const bool swaps = is_behind(c, node);

    if (swaps) {
        swap_stores(c);
    }
    decide(c, node);
    if (swaps) {
        swap_stores(c);
    }
}

static void share(struct cluster *c, int node, bool together)
{
    struct peer *p = &c->peers[node];

    if (p->shares != together && p->leader == node && quorate(c, node) && chance(c, 300)) {
        trace(c, "n%d moves its slice %s", node, together ? "to etcd" : "home");
        check(&c->w, together || p->m.is_old || c->may_go_home,
              "n%d takes its slice home without a reason", node);
        check(&c->w, together || p->m.suspends || !leases_on_volumes(p->records[SHOP]),
              "n%d takes its slice out of etcd while a volume has failover", node);
        p->shares = together;
        c->tally->stand_ins += !together && node != 0 && c->peers[0].leader == node;
    }
}

static void follow_choice(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];
    const struct rumor *first = &p->m.rumors[0];
    bool has_members = false;
    bool has_retired = false;

    for (int i = 0; i < HOSTS_MAX; i++) {
        const struct rumor *r = &p->m.rumors[i];
        p->choice = council_later_choice(p->choice, r->known ? r->choice : 0);
        has_members = has_members || (r->known && r->node.seat != 0);
        has_retired = has_retired || c->peers[i].retired;
    }
    const bool is_away = node != 0 && !c->peers[0].forgotten &&
                         (!first->known || (!first->node.lives && first->shares));
    p->m.stands_in = council_stands_in(p->choice, is_away, has_retired, has_members);
}

bool seats_choose(struct cluster *c, int node, bool local)
{
    struct peer *p = &c->peers[node];

    if (gossip_root(c, node) == NULL) {
        return false;
    }
    c->may_go_home = true;
    p->choice = council_choose(p->choice, local);
    return true;
}

void seats_turn(struct cluster *c, int node)
{
    struct memory *m = &c->peers[node].m;
    const struct rumor *root = gossip_root(c, node);

    follow_choice(c, node);
    const struct council_view view = look(c, node);
    eras_turn(c, node, council_may_found(&view));
    const bool acts = c->peers[0].forgotten && root == &m->rumors[node] && knows_losses(c, node);
    const bool is_unaware = node == 0 && c->peers[0].forgotten && !knows_losses(c, node);
    const bool may_act = c->peers[0].forgotten && knows_losses(c, node) && m->phase == STARTING;
    if ((node == 0 || acts || may_act) && !m->together && m->phase != LEAVING) {
        const struct council_view v = look(c, node);
        m->together = council_inherits(&v);
        c->tally->inherited += m->together;
    }
    if (m->phase != SERVING) {
        return;
    }
    if ((c->peers[0].leader == node || acts || is_unaware) && !m->in_minority) {
        if (c->w.now_ms >= m->step_ms) {
            decide_in_own_era(c, node);
        }
    } else if (root != NULL) {
        m->suspends = root->suspends;
        m->together =
            council_follows(m->together, leases_of(c, node), root->node.together, root->suspends);
    }
    m->together_ms = !m->together ? 0 : m->together_ms == 0 ? c->w.now_ms : m->together_ms;
    if (!m->together || c->w.now_ms >= m->together_ms + TELL_MS) {
        share(c, node, m->together);
    }
}

/* The member that a node of 0.19.0 removes next; NULL: none. If it `keeps` the quorum, the first of
 * three keeps its seat. Otherwise it removes the absent members that would cost the majority. */
static const struct council_member *old_removal(const struct cluster *c, int node, bool keeps)
{
    const struct council_member *own = NULL;
    const struct council_member *silent = NULL;
    size_t voters = 0;
    size_t staying = 0;

    for (size_t i = 0; i < c->member_count; i++) {
        const struct council_member *m = &c->members[i];
        const struct council_node *n = &c->peers[node].m.rumors[m->node.bytes[0]].node;
        voters += !m->learns;
        if (m->node.bytes[0] == node) {
            own = m;
        } else if (!n->lives || n->seat != m->seat || (keeps && n->stops)) {
            silent = m;
        } else {
            staying += !m->learns;
        }
    }
    if (own == NULL ||
        (!own->learns &&
         (voters == 1 || (keeps && staying != 1 && (staying == 0 || voters == COUNCIL_LEAST))))) {
        return NULL;
    }
    return staying > (voters - !own->learns) / 2 || silent == NULL ? own : silent;
}

static bool old_leaving(struct cluster *c, int node, const struct council_view *v, bool is_early)
{
    struct peer *p = &c->peers[node];
    const bool keeps = v->leases != COUNCIL_NO_LEASES || (c->announces && p->m.together);
    size_t staying = 0;

    for (size_t i = 0; i < v->node_count; i++) {
        staying += !v->nodes[i].left && v->nodes[i].id.bytes[0] != node;
    }
    p->m.hands_over =
        keeps || staying >= COUNCIL_LEAST || (!c->peers[0].member && c->peers[0].shares);
    if (p->shares && !p->m.hands_over) {
        share(c, node, false);
        return true;
    }
    if (p->shares && is_early && (p->leader == node || p->leader == NOBODY)) {
        return true;
    }
    const struct council_member *next = old_removal(c, node, keeps);
    if (next != NULL) {
        act(c, node, (struct council_step){.act = COUNCIL_REMOVES, .member = next});
        return true;
    }
    if (!has_member(c, node)) {
        c->tally->shrunk += c->member_count == 1;
        sit(c, node, 0);
    }
    return false;
}

bool seats_leaving(struct cluster *c, int node)
{
    struct peer *p = &c->peers[node];
    const struct council_view v = look(c, node);
    const struct node_id id = id_of(node);
    const int64_t waited_ms = c->w.now_ms - p->m.leaving_ms;

    if ((p->seat == 0 && !p->shares) || waited_ms >= LEAVE_MS) {
        return false;
    }
    if (p->m.is_old) {
        return old_leaving(c, node, &v, waited_ms < HAND_OVER_MS);
    }
    p->m.hands_over = true;
    if (council_has_heir(&v, &id) && p->shares && waited_ms < HAND_OVER_MS &&
        (p->leader == node || p->leader == NOBODY)) {
        return true;
    }
    if (p->seat != 0 && council_awaits_suspension(&v, &id)) {
        c->tally->awaited_suspensions++;
        return true;
    }
    c->tally->kept += has_member(c, node);
    return false;
}

/* --- who leads a slice --- */

static bool may_stand_in(const struct cluster *c, int node, int host)
{
    const struct peer *p = &c->peers[node];

    return p->shares || ((host == 0 || c->peers[host].retired) && p->m.stands_in);
}

static bool wants_lead(const struct cluster *c, int node, int host)
{
    const struct peer *p = &c->peers[node];
    const struct rumor *r = &p->m.rumors[host];

    if (node == host) {
        return p->m.phase != OFF && (!p->shares || (!p->m.hands_over && quorate(c, node)));
    }
    return c->peers[host].shares && may_stand_in(c, node, host) && !p->m.in_minority &&
           p->m.phase == SERVING && quorate(c, node) &&
           (!r->known || !r->node.lives || r->node.stops);
}

/* A leader stays until another node takes the log. It acts only after it has read the records. */
void slice_turn(struct cluster *c, int host)
{
    struct peer *p = &c->peers[host];
    const int node = chance(c, 500) ? host : between(c, 0, HOSTS_MAX - 1);

    if (p->leader != NOBODY && (p->forgotten || c->peers[p->leader].m.phase == OFF ||
                                (p->leader != host && !may_stand_in(c, p->leader, host)) ||
                                (p->shares && !quorate(c, p->leader)))) {
        p->leader = NOBODY;
    }
    const bool vacant = p->leader == NOBODY || c->peers[p->leader].m.hands_over;
    if (node == p->leader || p->forgotten || !(vacant || node == host) ||
        !wants_lead(c, node, host)) {
        return;
    }
    p->leader = node;
    p->term = (p->term > council_term_floor(c->era) ? p->term : council_term_floor(c->era)) + 1;
    p->led_ms = c->w.now_ms;
    for (int app = 0; app < APPS; app++) {
        merge_record(c, node, app, p->shares ? c->stored[app] : NULL);
        for (int i = 0; i < HOSTS_MAX; i++) {
            merge_record(c, node, app, connected(c, node, i) ? c->peers[i].records[app] : NULL);
        }
    }
}
