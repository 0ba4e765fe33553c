#include "tests/sim/launch/loss.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { EDGES = 2, HEAL_ROUNDS = 12, LAST_KEY = LOSS_KEYS - 1 };

static struct {
    unsigned first_lost;
    unsigned successor_lost;
    unsigned two_admins;
    unsigned edges_differ;
    unsigned joins;
    unsigned homes_retired;
    unsigned successors_beside_retired;
} met;

bool loss_covered(void)
{
    printf("first slices lost %u, successors lost %u, two admins at once %u, "
           "edges with different homes %u, joins without a home %u\n",
           met.first_lost, met.successor_lost, met.two_admins, met.edges_differ, met.joins);
    printf("homes retired %u, homes lost beside a retired slice %u\n", met.homes_retired,
           met.successors_beside_retired);
    return met.homes_retired > 0 && met.successors_beside_retired > 0 && met.first_lost > 0 &&
           met.successor_lost > 0 && met.two_admins > 0 && met.edges_differ > 0 && met.joins > 0;
}

struct loss_node *loss_node_of(struct loss_world *x, uint32_t tag)
{
    return &x->nodes[tag % 16 - 1];
}

static struct loss_node *any_node(struct loss_world *x)
{
    return &x->nodes[sim_below(x->w, x->node_count)];
}

static struct loss_node *add_node(struct loss_world *x, bool is_peer)
{
    struct loss_node *n = &x->nodes[x->node_count++];

    n->tag = is_peer ? x->node_count + 16 * (uint32_t)sim_below(x->w, 4096) : 0;
    n->seen = seen_init(calloc(1, seen_size()), 1);
    n->successor = (struct successor){.first = x->nodes[0].tag, .own = n->tag, .seen = n->seen};
    if (is_peer) {
        loss_make_owner(x, n);
        FLY_CHECK(seen_note(n->seen, n->tag, 1, 1));
    }
    return n;
}

/* --- the agreement, as node/successor/feature.c drives it --- */

static void refresh(struct loss_node *n)
{
    if (successor_home(&n->successor) != 0) {
        return;
    }
    for (uint32_t i = 0; i < seen_count(n->seen); i++) {
        successor_note(&n->successor, seen_at(n->seen, i)->tag, false);
    }
    successor_decide(&n->successor);
}

static void ask(struct loss_world *x, struct loss_node *n)
{
    const struct successor_record *r = &n->successor.known;

    refresh(n);
    for (uint32_t i = 0; i < r->count && successor_home(&n->successor) == 0; i++) {
        if (successor_awaits(&n->successor, &r->slices[i])) {
            loss_send(x, &(struct loss_message){
                             .kind = LOSS_ASK, .from = n, .to = loss_node_of(x, r->slices[i].tag)});
        }
    }
}

static void answer(struct loss_world *x, const struct loss_message *m)
{
    struct successor *s = &m->to->successor;
    struct loss_message reply = {.kind = LOSS_VOTE, .from = m->to, .to = m->from};

    if (successor_home(s) == 0) {
        successor_note(s, m->from->tag, false);
        refresh(m->to);
        reply.vote = successor_vote(s);
    }
    reply.slice_count = s->stored.count;
    memcpy(reply.slices, s->stored.slices, sizeof reply.slices);
    loss_send(x, &reply);
}

static void take_vote(struct loss_world *x, const struct loss_message *m)
{
    for (uint32_t i = 0; i < m->slice_count; i++) {
        successor_note(&m->to->successor, m->slices[i].tag, m->slices[i].has_succeeded);
    }
    sim_trace(x->w, "%06x hears %06x vote for %06x", m->to->tag, m->from->tag, m->vote);
    successor_take_vote(&m->to->successor, m->from->tag, m->vote);
    refresh(m->to);
}

static void write_disk(struct loss_node *n)
{
    if (n->successor.stored.version != n->successor.known.version) {
        n->successor.stored = n->successor.known;
    }
}

/* --- the network --- */

void loss_send(struct loss_world *x, const struct loss_message *m)
{
    if (x->message_count < LOSS_MESSAGES_MAX && (x->w->healing || !sim_chance(x->w, 30))) {
        x->messages[x->message_count++] = *m;
    }
}

static void deliver(struct loss_world *x)
{
    struct loss_message *slot = &x->messages[sim_below(x->w, x->message_count)];
    const struct loss_message m = *slot;

    *slot = x->messages[--x->message_count];
    if ((m.kind == LOSS_CALL && m.to->stand_in != NULL ? m.to->stand_in : m.to)->is_down) {
        return;
    }
    if (m.kind == LOSS_ASK) {
        answer(x, &m);
    } else if (m.kind == LOSS_VOTE) {
        take_vote(x, &m);
    } else {
        loss_launch_receive(x, &m);
    }
}

/* Each slice and each loss that `from` knows arrives with the given chance in a thousand. */
static void gossip(struct loss_world *x, const struct loss_node *from, struct loss_node *to,
                   unsigned slices, unsigned losses)
{
    for (uint32_t i = 0; i < seen_count(from->seen); i++) {
        const struct seen_slice slice = *seen_at(from->seen, i);
        FLY_CHECK(!sim_chance(x->w, slices) || seen_note(to->seen, slice.tag, 1, 1));
        FLY_CHECK(!slice.forgotten || !sim_chance(x->w, losses) ||
                  seen_forget(to->seen, slice.tag));
    }
    for (uint32_t i = 0; i < from->successor.retired_count; i++) {
        if (sim_chance(x->w, losses)) {
            (void)successor_note_retired(&to->successor, from->successor.retired[i]);
        }
    }
}

/* --- faults --- */

/* The second peer is never lost. Without any common peer, two new ones would be two clusters. */
static bool forget(struct loss_world *x, struct loss_node *admin, uint32_t tag)
{
    if (tag == 0 || tag == x->nodes[1].tag || tag == admin->tag || admin->is_down) {
        return false;
    }
    struct loss_node *n = loss_node_of(x, tag);
    sim_trace(x->w, "an admin at %06x forgets %06x", admin->tag, tag);
    met.first_lost += !n->is_lost && n == x->nodes;
    met.successor_lost += !n->is_lost && n != x->nodes && successor_home(&n->successor) == tag;
    met.successors_beside_retired +=
        admin->successor.retired_count > 0 && successor_home(&admin->successor) == tag;
    n->is_lost = true;
    n->is_down |= sim_chance(x->w, 600);
    FLY_CHECK(seen_forget(admin->seen, tag));
    return true;
}

static void crash(struct loss_world *x, struct loss_node *n)
{
    sim_trace(x->w, "%06x crashes", n->tag);
    n->successor.known = n->successor.stored;
    for (uint32_t i = 0; i < n->successor.known.count; i++) {
        n->successor.known.slices[i].agrees = false;
    }
    n->launches = false;
    n->is_down = true;
}

/* As node/loop/node_removal.c, the stand-in must know the home. */
static void retire(struct loss_world *x, struct loss_node *n)
{
    struct loss_node *stand_in = &x->nodes[1];
    const uint32_t home = successor_home(&stand_in->successor);

    if (n->tag != 0 && n != stand_in && !n->is_lost && !stand_in->is_down && home != 0) {
        crash(x, n);
        sim_trace(x->w, "%06x retires", n->tag);
        n->stand_in = stand_in;
        (void)successor_note_retired(&stand_in->successor, n->tag);
        met.homes_retired += home == n->tag;
    }
}

static void strike(struct loss_world *x, struct loss_node *n)
{
    const uint32_t home = successor_home(&n->successor);

    if (sim_chance(x->w, 100)) {
        if (forget(x, n, home) && sim_chance(x->w, 400)) {
            const uint32_t other = sim_chance(x->w, 500) ? home : any_node(x)->tag;
            met.two_admins += forget(x, any_node(x), other);
        }
    } else if (x->node_count < LOSS_NODES_MAX && sim_chance(x->w, home == 0 ? 500 : 30)) {
        struct loss_node *joined = add_node(x, true);
        sim_trace(x->w, "%06x joins", joined->tag);
        gossip(x, n, joined, 1000, 700);
        met.joins += home == 0;
    } else if (sim_chance(x->w, 40)) {
        retire(x, n);
    } else {
        crash(x, n);
    }
}

static void step(struct loss_world *x, unsigned disk_speed)
{
    struct loss_node *n = any_node(x);

    x->w->now_ms += sim_between(x->w, 0, 40);
    for (uint64_t i = sim_below(x->w, 4); i > 0 && x->message_count > 0; i--) {
        deliver(x);
    }
    if (n->is_down) {
        n->is_down = n->stand_in != NULL || !sim_chance(x->w, n->is_lost ? 5 : 200);
        return;
    }
    loss_launch_tick(x, n);
    loss_launch(x, n, (uint32_t)sim_below(x->w, LAST_KEY));
    gossip(x, n, any_node(x), 10, 300);
    if (sim_chance(x->w, 300)) {
        ask(x, n);
    }
    if (sim_chance(x->w, disk_speed)) {
        write_disk(n);
    }
    if (sim_chance(x->w, 15)) {
        strike(x, n);
    }
    const uint32_t one = successor_home(&x->nodes[x->founders].successor);
    const uint32_t other = successor_home(&x->nodes[x->founders + 1].successor);
    met.edges_differ += one != 0 && other != 0 && one != other;
}

/* --- the end: without further faults, a new key works through every node --- */

static void deliver_all(struct loss_world *x)
{
    while (x->message_count > 0) {
        deliver(x);
    }
}

static void heal(struct loss_world *x)
{
    struct loss_node *const end = x->nodes + x->node_count;

    x->w->healing = true;
    for (struct loss_node *n = x->nodes; n < end; n++) {
        n->is_down = n->is_lost || n->stand_in != NULL;
        n->launches = false;
        for (struct loss_node *to = x->nodes; to < end; to++) {
            gossip(x, n, to, 1000, 1000);
        }
    }
    for (uint32_t i = 0; i < HEAL_ROUNDS * x->node_count; i++) {
        struct loss_node *n = &x->nodes[i % x->node_count];
        if (!n->is_down) {
            ask(x, n);
            deliver_all(x);
            write_disk(n);
        }
    }
    x->w->now_ms += SLICE_EARMARK_LIFE_MS;
    for (struct loss_node *n = x->nodes; n < end; n++) {
        if (n->is_down) {
            continue;
        }
        loss_launch(x, n, LAST_KEY);
        deliver_all(x);
        if (n->key != LAST_KEY || n->launch.result.end != LAUNCH_OK) {
            sim_fail(x->w, "a new key does not launch through %06x, whose home is %06x", n->tag,
                     successor_home(&n->successor));
        }
    }
}

void loss_run(struct sim_world *w, uint64_t steps)
{
    struct loss_world *x = calloc(1, sizeof *x);

    FLY_CHECK(x != NULL);
    fly_rng_seed(&w->rng, w->seed);
    x->w = w;
    x->founders = (uint32_t)sim_between(w, 2, 4);
    for (uint32_t i = 0; i < x->founders + EDGES; i++) {
        (void)add_node(x, i < x->founders);
    }
    for (uint32_t i = 0; i < x->founders * x->node_count; i++) {
        gossip(x, &x->nodes[i / x->node_count], &x->nodes[i % x->node_count], 1000, 0);
    }
    const unsigned disk_speed = sim_chance(w, 300) ? 30 : 600;
    for (; w->steps < steps; w->steps++) {
        step(x, disk_speed);
    }
    heal(x);
    for (uint32_t i = 0; i < x->node_count; i++) {
        free(x->nodes[i].seen);
        free(x->nodes[i].owner);
    }
    free(x);
}
