#include "proto/base/rooms.h"

#include <string.h>

#include "proto/base/check.h"
#include "proto/base/rooms_parts.h"

size_t rooms_size(uint32_t machines_max)
{
    return ((size_t)machines_max + 1) * sizeof(struct rooms_node);
}

void rooms_init(struct rooms *r, void *memory, uint64_t seed)
{
    *r = (struct rooms){.nodes = memory, .turn = UINT64_MAX, .clock = 1};
    fly_rng_seed(&r->rng, seed);
}

/* --- the tree: 0 is no node --- */

static void sum_up(struct rooms *r, uint32_t at)
{
    struct rooms_node *n = &r->nodes[at];

    n->memory_most = n->room.memory_bytes;
    for (unsigned side = LOW; side <= HIGH; side++) {
        uint64_t below = r->nodes[n->child[side]].memory_most;
        n->memory_most = below > n->memory_most ? below : n->memory_most;
    }
}

/* Outdates the summaries of the node and those above it. */
static void mark_changed(struct rooms *r, uint32_t at)
{
    for (; at != 0 && r->nodes[at].changed != r->clock; at = r->nodes[at].parent) {
        r->nodes[at].changed = r->clock;
    }
}

static uint32_t *place_of(struct rooms *r, uint32_t at)
{
    uint32_t parent = r->nodes[at].parent;

    return parent == 0 ? &r->root : &r->nodes[parent].child[r->nodes[parent].child[HIGH] == at];
}

/* The child takes the place of its parent, which goes below it. */
static void rotate(struct rooms *r, uint32_t at)
{
    struct rooms_node *n = &r->nodes[at];
    uint32_t above = n->parent;
    struct rooms_node *p = &r->nodes[above];
    unsigned side = p->child[HIGH] == at;
    uint32_t moved = n->child[!side];

    *place_of(r, above) = at;
    n->parent = p->parent;
    n->child[!side] = above;
    p->parent = at;
    p->child[side] = moved;
    if (moved != 0) {
        r->nodes[moved].parent = above;
    }
    n->changed = r->clock; /* the caller has marked the former parent */
    sum_up(r, above);
    sum_up(r, at);
}

static void sum_up_to_root(struct rooms *r, uint32_t at)
{
    for (; at != 0; at = r->nodes[at].parent) {
        const uint64_t before = r->nodes[at].memory_most;
        sum_up(r, at);
        if (r->nodes[at].memory_most == before) {
            return; /* and so is all above it */
        }
    }
}

static void take_out(struct rooms *r, uint32_t at)
{
    struct rooms_node *n = &r->nodes[at];

    while (n->child[LOW] != 0 || n->child[HIGH] != 0) {
        bool high = r->nodes[n->child[HIGH]].priority > r->nodes[n->child[LOW]].priority;
        rotate(r, n->child[high]);
    }
    *place_of(r, at) = 0;
    sum_up_to_root(r, n->parent);
    n->priority = 0;
}

static void put_in(struct rooms *r, uint32_t at, const struct room *room)
{
    struct rooms_node *n = &r->nodes[at];
    uint32_t *place = &r->root;

    *n = (struct rooms_node){.room = *room,
                             .priority = 1 + (uint32_t)fly_rng_below(&r->rng, UINT32_MAX),
                             .turn = r->by_memory ? room->memory_bytes : --r->turn};
    while (*place != 0) {
        struct rooms_node *p = &r->nodes[*place];
        n->parent = *place;
        place = &p->child[rooms_compare(room, n->turn, &p->room, p->turn) > 0];
    }
    *place = at;
    mark_changed(r, at);
    sum_up_to_root(r, at);
    while (n->parent != 0 && r->nodes[n->parent].priority < n->priority) {
        rotate(r, at);
    }
}

static bool same_place(const struct room *a, const struct room *b)
{
    return a->section == b->section && memcmp(a->region, b->region, sizeof a->region) == 0;
}

static bool same_room(const struct room *a, const struct room *b)
{
    return a->cores == b->cores && a->memory_bytes == b->memory_bytes && same_place(a, b);
}

void rooms_put(struct rooms *r, uint32_t machine, const struct room *room)
{
    uint32_t at = machine + 1;
    bool there = r->nodes[at].priority != 0;

    if (there) {
        mark_changed(r, at); /* even with the same room, it may pass other filters now */
    }
    if (there && room != NULL && same_room(&r->nodes[at].room, room)) {
        return;
    }
    if (there) {
        take_out(r, at);
    }
    if (room != NULL) {
        put_in(r, at, room);
    }
}

/* --- finding --- */

/* Of a branch that has the memory, the outermost on this side that has it itself. */
static uint32_t outermost(const struct rooms *r, uint32_t at, unsigned side, uint64_t memory_bytes)
{
    for (;;) {
        const struct rooms_node *n = &r->nodes[at];
        if (r->nodes[n->child[side]].memory_most >= memory_bytes) {
            at = n->child[side];
        } else if (n->room.memory_bytes >= memory_bytes) {
            return at;
        } else {
            at = n->child[!side];
        }
    }
}

/* The nearest node with the memory that lies from this place on towards `side`; 0: none. */
static uint32_t nearest(const struct rooms *r, const struct room *from, uint64_t turn,
                        unsigned side, uint64_t memory_bytes)
{
    uint32_t at = r->root;
    uint32_t found = 0;

    /* Each node on the way down that lies on that side stands before all that were met earlier. */
    while (at != 0) {
        const struct rooms_node *n = &r->nodes[at];
        bool beyond = (rooms_compare(&n->room, n->turn, from, turn) >= 0) == (side == HIGH);
        if (beyond) {
            uint32_t behind = n->child[side];
            if (n->room.memory_bytes >= memory_bytes) {
                found = at;
            } else if (r->nodes[behind].memory_most >= memory_bytes) {
                found = outermost(r, behind, !side, memory_bytes);
            }
        }
        at = n->child[beyond ? !side : side];
    }
    return found;
}

uint32_t rooms_find(const struct rooms *r, const struct room *wanted, bool least)
{
    struct room from = *wanted;
    uint64_t memory_bytes = wanted->memory_bytes > 0 ? wanted->memory_bytes : 1;

    from.cores = least ? wanted->cores : UINT32_MAX;
    uint32_t at = nearest(r, &from, least ? 0 : UINT64_MAX, least ? HIGH : LOW, memory_bytes);
    const struct room *room = &r->nodes[at].room;
    bool fits = at != 0 && same_place(room, wanted) && room->cores >= wanted->cores;

    return fits ? at - 1 : UINT32_MAX;
}

uint32_t rooms_last(const struct rooms *r, const struct room *region)
{
    struct room end = *region;
    uint32_t found = 0;

    end.cores = UINT32_MAX;
    for (uint32_t at = r->root; at != 0;) {
        const bool before = rooms_compare(&r->nodes[at].room, 0, &end, 0) <= 0;
        found = before ? at : found;
        at = r->nodes[at].child[before ? HIGH : LOW];
    }
    return found != 0 && same_place(&r->nodes[found].room, &end) ? found - 1 : UINT32_MAX;
}
