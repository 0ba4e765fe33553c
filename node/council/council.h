/*
 * council - which nodes have a member of the etcd that nodes run themselves, and when slices' logs
 * belong there. Decided by who leads the root slice, one step at a time:
 *
 *   1 or 2 nodes ─ each log in its own folder
 *   3 of them, for a minute ─▶ a member ─▶ a second one learns, votes ─▶ a third ─▶ logs move there
 *   a member's node is dead for a minute, and another could have one ─▶ it goes, and one is added
 *   a member fails, or its node is back without it ─▶ the same, and that node may have the new one
 *   a member's disk is slow, and a node with a quick one has none ─▶ the same
 *   2 nodes are left, the others stopped in order ─▶ logs go home
 *
 * A seat is a node's right to have a member. Its number is never given twice, and begins with an
 * era: a cluster that had to begin anew has a higher one, and nobody asks members of older eras.
 * Pure.
 */
#ifndef FLY_COUNCIL_COUNCIL_H
#define FLY_COUNCIL_COUNCIL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/auth/credential.h"

enum {
    COUNCIL_SEATS_MAX = 5,
    COUNCIL_LEAST = 3, /* nodes that share logs */
    COUNCIL_SETTLED_MS = 60000,
    COUNCIL_BACK_MS = 3000,    /* a node may have a seat that is free */
    COUNCIL_GONE_MS = 60000,   /* a member's node is replaced */
    COUNCIL_STRANGE_MS = 5000, /* what nodes and etcd say may differ for so long */
    COUNCIL_HOME_MS = 30000,   /* too few nodes; a restart is shorter */
    COUNCIL_ELECTION_MS = 500, /* among quick disks */
    COUNCIL_SYNCS = 5,         /* that a heartbeat, or an answer, may wait behind */
    COUNCIL_ERA_SHIFT = 24,
};

/* A node that may have a slice, as gossip tells of it. */
struct council_node {
    struct node_id id;
    bool lives;
    bool left;        /* it said good-bye */
    bool may_sit;     /* has the program, and may have a member */
    uint32_t seat;    /* of the member that it runs; 0: none */
    bool fails;       /* that member keeps ending, or is stopped */
    int64_t since_ms; /* … all this is so, the seat apart: it lives, it is dead */
    uint32_t sync_ms; /* of its disk; 0: quick */
};

/* A member as etcd lists it. */
struct council_member {
    uint64_t id;
    struct node_id node; /* its first half */
    uint32_t seat;
    bool learns; /* has no vote yet */
};

struct council_view {
    const struct council_node *nodes;
    size_t node_count;
    const struct council_member *members; /* none: nobody has founded it */
    size_t member_count;
    size_t absent;   /* slices that are led for a node of which gossip knows nothing */
    uint32_t wanted; /* members, odd; 0: none, and logs stay at home */
    int64_t now_ms;
    int64_t began_ms;   /* who decides has run since then */
    int64_t strange_ms; /* the members are as they are since then */
};

enum council_act {
    COUNCIL_WAITS,
    COUNCIL_FOUNDS,   /* here */
    COUNCIL_ADDS,     /* `node` a seat */
    COUNCIL_SEATS,    /* `node` was given `member`, and does not know it yet */
    COUNCIL_PROMOTES, /* `member` */
    COUNCIL_REMOVES,  /* `member` */
    COUNCIL_UNSEATS,  /* `node` runs a member that is none any more */
};

struct council_step {
    enum council_act act;
    const struct council_node *node;
    const struct council_member *member;
};

struct council_step council_next(const struct council_view *v);
/* What must be done before `leaver` can stop without those who stay losing their majority. WAITS:
 * nothing more. */
struct council_step council_leave(const struct council_view *v, const struct node_id *leaver);
/* Whether logs belong together; `was`: they do. */
bool council_together(const struct council_view *v, bool was);

/* How slow the disks are that an entry waits for: the slowest of the quickest majority of seats. */
uint32_t council_sync_ms(const struct council_node *nodes, size_t count);

/* "0a1b2c3d4e5f6071-1000002": how the member of a seat is called in etcd, and its sockets. */
enum { COUNCIL_NAME_SIZE = 26 };
void council_name(const struct node_id *node, uint32_t seat, char out[static COUNCIL_NAME_SIZE]);
/* False: it is none. */
bool council_name_read(const char *name, struct node_id *node, uint32_t *seat);
bool council_is_node(const struct node_id *half, const struct node_id *node);
uint32_t council_era(uint32_t seat);

#endif
