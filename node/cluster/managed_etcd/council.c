#include "node/cluster/managed_etcd/council.h"

#include <string.h>

#include "node/cluster/managed_etcd/council_parts.h"

enum { SEATS_OF_ERA = 1 << COUNCIL_ERA_SHIFT };

bool council_is_node(const struct node_id *half, const struct node_id *node)
{
    return memcmp(half->bytes, node->bytes, COUNCIL_NODE_BYTES) == 0;
}

uint32_t council_era(uint32_t seat)
{
    return seat >> COUNCIL_ERA_SHIFT;
}

/* --- who is where --- */

static const struct council_member *member_of(const struct council_view *v,
                                              const struct council_node *n)
{
    for (size_t i = 0; i < v->member_count; i++) {
        if (council_is_node(&v->members[i].node, &n->id)) {
            return &v->members[i];
        }
    }
    return NULL;
}

/* Nobody waits for it any more: its node is absent for long, or cannot run it. */
static bool is_lost(const struct council_view *v, const struct council_member *m)
{
    const struct council_node *n = node_of(v, m);

    if (n == NULL) { /* gossip has forgotten it */
        return for_long(v, v->strange_ms, COUNCIL_GONE_MS);
    }
    return n->lives ? !runs(v, m) && for_long(v, n->since_ms, COUNCIL_BACK_MS) &&
                          for_long(v, v->strange_ms, COUNCIL_STRANGE_MS)
                    : for_long(v, n->since_ms, COUNCIL_GONE_MS);
}

bool council_has_majority(const struct council_view *v)
{
    return voters(v, true) > voters(v, false) / 2;
}

bool council_voters_stay(const struct council_view *v)
{
    return v->member_count > 0 && staying_voters(v, NULL) == voters(v, false);
}

/* The quickest disk is given a seat first, then who lives longest. */
static bool comes_before(const struct council_node *a, const struct council_node *b)
{
    if (a->sync_ms != b->sync_ms) {
        return a->sync_ms < b->sync_ms;
    }
    return a->since_ms != b->since_ms ? a->since_ms < b->since_ms
                                      : memcmp(a->id.bytes, b->id.bytes, NODE_ID_SIZE) < 0;
}

static const struct council_node *candidate(const struct council_view *v)
{
    const struct council_node *best = NULL;

    for (size_t i = 0; i < v->node_count; i++) {
        const struct council_node *n = &v->nodes[i];
        if (n->lives && !n->stops && n->may_sit && n->seat == 0 && member_of(v, n) == NULL &&
            for_long(v, n->since_ms, COUNCIL_BACK_MS) && (best == NULL || comes_before(n, best))) {
            best = n;
        }
    }
    return best;
}

static size_t settled(const struct council_view *v, int64_t for_ms)
{
    size_t count = 0;

    for (size_t i = 0; i < v->node_count; i++) {
        count +=
            v->nodes[i].lives && v->nodes[i].may_sit && for_long(v, v->nodes[i].since_ms, for_ms);
    }
    return count;
}

bool council_may_found(const struct council_view *v)
{
    const int64_t for_ms = v->founding == COUNCIL_FOUNDS_NOW ? 0 : COUNCIL_SETTLED_MS;

    return v->wanted > 0 && v->founding != COUNCIL_FOUNDS_LATER &&
           settled(v, for_ms) >= COUNCIL_LEAST;
}

/* --- steps --- */

static struct council_step step(enum council_act act, const struct council_node *node,
                                const struct council_member *member)
{
    return (struct council_step){.act = act, .node = node, .member = member};
}

/* A learner is added, started and given its vote before anything else is done. */
static struct council_step teach(const struct council_view *v, const struct council_member *m)
{
    const struct council_node *n = node_of(v, m);

    if (runs(v, m)) {
        return step(COUNCIL_PROMOTES, n, m);
    }
    if (n == NULL || !n->lives || !n->may_sit || n->fails ||
        for_long(v, v->strange_ms, COUNCIL_GONE_MS)) {
        return step(COUNCIL_REMOVES, n, m);
    }
    return step(n->seat == 0 ? COUNCIL_SEATS : COUNCIL_UNSEATS, n, m);
}

/* It runs a member that the list lacks. */
static bool is_stranger(const struct council_view *v, const struct council_node *n)
{
    const struct council_member *m = member_of(v, n);

    return n->lives && n->seat != 0 && (m == NULL || m->seat != n->seat);
}

static const struct council_node *stranger(const struct council_view *v)
{
    for (size_t i = 0; i < v->node_count; i++) {
        if (is_stranger(v, &v->nodes[i]) && for_long(v, v->strange_ms, COUNCIL_STRANGE_MS)) {
            return &v->nodes[i];
        }
    }
    return NULL;
}

static uint32_t latest_seat(const struct council_view *v)
{
    uint32_t seat = 0;

    for (size_t i = 0; i < v->member_count; i++) {
        seat = v->members[i].seat > seat ? v->members[i].seat : seat;
    }
    return seat;
}

/* The clock only makes it unlikely that a node gets the number of a removed member again. */
uint32_t council_next_seat(const struct council_view *v, uint32_t era, int64_t second)
{
    const uint32_t by_clock = era << COUNCIL_ERA_SHIFT | (uint32_t)(second % SEATS_OF_ERA);
    const uint32_t next = latest_seat(v) + 1;

    return council_era(next) == era && next > by_clock ? next : by_clock;
}

/* A seat below that of a listed member was given before, so etcd has removed its member. If etcd
 * has removed that of a higher seat, the listed members tell it so, and it fails. The seats of
 * 0.19.0 follow a clock that wraps around, so a single member does not outvote two either. */
const struct council_node *council_later_node(const struct council_view *v)
{
    const uint32_t latest = latest_seat(v);
    size_t working = 0;

    for (size_t i = 0; i < v->node_count; i++) {
        const struct council_node *n = &v->nodes[i];
        if (is_stranger(v, n) && !n->fails && !n->forgotten &&
            council_era(n->seat) == council_era(latest) &&
            (n->seat > latest || (v->member_count == 1 && ++working > 1))) {
            return n;
        }
    }
    return NULL;
}

/* The member with the slowest disk, if that is slow and all of them run. */
static const struct council_member *slowest(const struct council_view *v)
{
    const struct council_member *found = NULL;
    uint32_t sync_ms = 0;

    for (size_t i = 0; i < v->member_count && voters(v, true) == v->member_count; i++) {
        if (node_of(v, &v->members[i])->sync_ms > sync_ms) {
            found = &v->members[i];
            sync_ms = node_of(v, found)->sync_ms;
        }
    }
    return found;
}

/* Only lost nodes have members, and no slice is with them. Such a store must not spread to the
 * remaining nodes, because the successor may be founding another one. */
static bool is_abandoned(const struct council_view *v)
{
    for (size_t i = 0; i < v->node_count; i++) {
        const struct council_node *n = &v->nodes[i];
        if (!n->forgotten && (n->together || (n->seat != 0 && member_of(v, n) != NULL))) {
            return false;
        }
    }
    for (size_t i = 0; i < v->node_count; i++) {
        if (v->nodes[i].forgotten && member_of(v, &v->nodes[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* A rescued member keeps its former name in the list for a moment. It is no stranger. */
static bool is_outdated(const struct council_view *v)
{
    for (size_t i = 0; i < v->node_count; i++) {
        if (council_era(v->nodes[i].seat) > council_era(latest_seat(v))) {
            return true;
        }
    }
    return council_later_node(v) != NULL;
}

struct council_step council_next(const struct council_view *v)
{
    const struct council_node *next = candidate(v);
    const struct council_member *lost = NULL;

    if (v->member_count == 0) {
        return step(council_may_found(v) ? COUNCIL_FOUNDS : COUNCIL_WAITS, NULL, NULL);
    }
    if (is_abandoned(v) || is_outdated(v) || has_stopping_voter(v, true)) {
        return step(COUNCIL_WAITS, NULL, NULL);
    }
    for (size_t i = 0; i < v->member_count; i++) {
        const struct council_member *m = &v->members[i];
        if (m->learns) {
            return teach(v, m);
        }
        if (v->revoked[i] && council_has_majority(v)) {
            return step(COUNCIL_REMOVES, NULL, m);
        }
        lost = is_lost(v, m) ? m : lost;
    }
    /* a node that may return with its member is waited for, unless another can follow it */
    const struct council_node *loser = lost != NULL ? node_of(v, lost) : NULL;
    const bool final = loser != NULL && loser->lives;
    if (lost != NULL && council_has_majority(v) && (next != NULL || final)) {
        return step(COUNCIL_REMOVES, loser, lost);
    }
    if (next != NULL && voters(v, false) < v->wanted &&
        (settled(v, COUNCIL_SETTLED_MS) >= COUNCIL_SEATS_MAX || voters(v, false) < COUNCIL_LEAST)) {
        return step(COUNCIL_ADDS, next, NULL);
    }
    if (stranger(v) != NULL) {
        return step(COUNCIL_UNSEATS, stranger(v), NULL);
    }
    if (next != NULL && next->sync_ms == 0 && for_long(v, next->since_ms, COUNCIL_SETTLED_MS) &&
        v->member_count >= COUNCIL_LEAST && slowest(v) != NULL &&
        for_long(v, v->strange_ms, COUNCIL_SETTLED_MS)) {
        return step(COUNCIL_REMOVES, node_of(v, slowest(v)), slowest(v));
    }
    return step(COUNCIL_WAITS, NULL, NULL);
}

bool council_obeys(uint32_t era, uint32_t seat, bool chair_is_lost)
{
    return !chair_is_lost && (seat == 0 || council_era(seat) >= era);
}

const struct council_member *council_leave(const struct council_view *v,
                                           const struct node_id *leaver)
{
    for (size_t i = 0; i < v->member_count; i++) {
        const struct council_member *m = &v->members[i];
        if (council_is_node(&m->node, leaver)) {
            return staying_voters(v, leaver) > (voters(v, false) - !m->learns) / 2 ? m : NULL;
        }
    }
    return NULL;
}

/* --- disks --- */

uint32_t council_sync_ms(const struct council_node *nodes, size_t count)
{
    uint32_t least_ms = UINT32_MAX;

    for (size_t i = 0; i < count; i++) {
        size_t seated = 0;
        size_t as_quick = 0;
        for (size_t k = 0; k < count && nodes[i].seat != 0; k++) {
            seated += nodes[k].seat != 0 && !nodes[k].left;
            as_quick +=
                nodes[k].seat != 0 && nodes[k].lives && nodes[k].sync_ms <= nodes[i].sync_ms;
        }
        if (as_quick > seated / 2 && nodes[i].sync_ms < least_ms) {
            least_ms = nodes[i].sync_ms;
        }
    }
    return least_ms != UINT32_MAX ? least_ms : 0;
}
