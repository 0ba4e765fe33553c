/* network - who reaches whom, what membership believes about that, and calls between nodes. */
#include "tests/sim/apps/parts.h"

bool node_is_awake(const struct world *w, int node)
{
    return w->nodes[node].up && w->nodes[node].paused_until_ms <= w->now_ms;
}

static bool is_on_side(const struct world *w, int node, int side)
{
    return node_is_awake(w, node) && w->nodes[node].side == side;
}

bool node_reaches(const struct world *w, int from, int to)
{
    const int side = w->nodes[from].side;
    int peers = 0;

    if (to != ETCD) {
        return node_is_awake(w, from) && is_on_side(w, to, side);
    }
    for (int i = 0; i < w->peer_count; i++) {
        peers += is_on_side(w, i, side);
    }
    return w->etcd && node_is_awake(w, from) && 2 * peers > w->peer_count;
}

bool node_sees(const struct world *w, int node, int other)
{
    return w->nodes[node].m.away_since_ms[other] == 0;
}

int node_coordinator(const struct world *w, int node)
{
    for (int i = 0; i < w->peer_count; i++) {
        if (node_sees(w, node, i)) {
            return i;
        }
    }
    return NOBODY;
}

void membership_begin(struct world *w, int node)
{
    for (int i = 0; i < w->node_count; i++) {
        w->nodes[node].m.away_since_ms[i] = node_reaches(w, node, i) ? 0 : w->now_ms;
    }
}

void membership_tick(struct world *w, int node)
{
    struct memory *m = &w->nodes[node].m;

    for (int i = 0; i < w->node_count; i++) {
        const bool alive = node_reaches(w, node, i);
        if (alive == node_sees(w, node, i)) {
            m->notice_ms[i] = 0;
        } else if (m->notice_ms[i] == 0) {
            m->notice_ms[i] = w->now_ms + (alive ? between(w, 0, 1500) : between(w, 500, 4000));
        } else if (m->notice_ms[i] <= w->now_ms) {
            m->away_since_ms[i] = alive ? 0 : w->now_ms - 1;
            m->pulls[i].due = m->pulls[i].due || (alive && w->nodes[i].peer);
        }
    }
}

static int64_t arrival_ms(struct world *w)
{
    if (w->lossy && chance(w, 60)) {
        return chance(w, 500) ? INT64_MAX : w->now_ms + between(w, 0, CALL_TIMEOUT_MS);
    }
    return w->now_ms + (chance(w, 250) ? TICK_MS : 0);
}

void call_send(struct world *w, struct call *call)
{
    *call = (struct call){
        .state = CALL_SENT, .next_ms = arrival_ms(w), .deadline_ms = w->now_ms + CALL_TIMEOUT_MS};
}

void call_reply(struct world *w, struct call *call)
{
    call->state = CALL_REPLIED;
    call->next_ms = arrival_ms(w);
}

bool call_is_open(const struct call *call)
{
    return call->state == CALL_SENT || call->state == CALL_ARRIVED || call->state == CALL_REPLIED;
}

bool call_advance(struct world *w, struct call *call, int from, int to)
{
    if (!call_is_open(call)) {
        return false;
    }
    const unsigned boot = to != ETCD ? w->nodes[to].boot : 0;
    const bool refused = to != ETCD && !w->nodes[to].up && w->machines[to].powered;
    if (call->state == CALL_REPLIED && call->next_ms <= w->now_ms) {
        call->state = CALL_DONE;
    } else if (call->deadline_ms <= w->now_ms || (call->state == CALL_SENT && refused) ||
               (call->state == CALL_ARRIVED && call->boot != boot)) {
        call->state = CALL_FAILED;
    } else if (call->state == CALL_SENT && call->next_ms <= w->now_ms &&
               node_reaches(w, from, to)) {
        call->state = CALL_ARRIVED;
        call->boot = boot;
        return true;
    }
    return false;
}
