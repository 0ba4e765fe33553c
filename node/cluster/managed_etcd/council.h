/*
 * council - which nodes have a member of the etcd that nodes run themselves. Decided by who leads
 * the root slice, one step at a time, while council_logs.h decides where the slices' logs belong:
 *
 *   1 or 2 nodes ─ each log in its own folder
 *   3 of them, for a minute ─▶ a member ─▶ a second one learns, votes ─▶ a third ─▶ logs move there
 *   a member's node is absent for a minute, and another could have one ─▶ it goes, one is added
 *   a member fails, or its node is back without it ─▶ the same, and that node may have the new one
 *   a member's node is revoked ─▶ it goes at once
 *   a member's disk is slow, and a node with a quick one has none ─▶ the same
 *   2 nodes are left, an admin has given up the others ─▶ logs go home
 *
 * A seat is a node's right to have a member. Its number is above those of all other members, and
 * begins with an era: a cluster that had to begin anew has a higher one, and nobody asks members of
 * older eras. Pure.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_H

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
    COUNCIL_NODE_BYTES = NODE_ID_SIZE / 2, /* of a node's id, in its member's name */
    COUNCIL_HEARING_MS =
        4000, /* a node that starts waits so long for the peers that it remembers */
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
    bool stops;       /* it has announced its stop, which may be over */
    bool holds_lease; /* as the primary of a volume */
    bool together;    /* it says that logs belong together */
    bool forgotten;   /* an admin declared its slice lost */
};

/* A member as etcd lists it. */
struct council_member {
    uint64_t id;
    struct node_id node; /* its first half */
    uint32_t seat;
    bool learns; /* has no vote yet */
};

/* What depends on etcd. */
enum council_leases {
    COUNCIL_NO_LEASES,
    COUNCIL_REPLICA_LEASES, /* their failover rests as soon as their slices are at home */
    COUNCIL_VOLUME_LEASES,  /* the coordinator must suspend their failover */
};

/* When three live nodes found their etcd. Only tests choose another time than the first. */
enum council_founding {
    COUNCIL_FOUNDS_WHEN_SETTLED,
    COUNCIL_FOUNDS_LATER,
    COUNCIL_FOUNDS_NOW,
};

struct council_view {
    const struct council_node *nodes;
    size_t node_count;
    const struct council_member *members; /* none: nobody has founded it */
    size_t member_count;
    size_t
        absent; /* slices that are led for a node that gossip does not list, and that may return */
    size_t missing;  /* members whose node gossip does not list, and that no admin has given up */
    uint32_t wanted; /* members, odd; 0: none, and logs stay at home */
    int64_t now_ms;
    int64_t began_ms;   /* who decides has run since then */
    int64_t strange_ms; /* the members are as they are since then */
    enum council_leases leases;
    enum council_founding founding;
    bool revoked[COUNCIL_SEATS_MAX + 1]; /* the node of each member */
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
/* The seat for the next member of `era`. `second`: of the wall clock. */
uint32_t council_next_seat(const struct council_view *v, uint32_t era, int64_t second);
/* A running node with a seat that may have been given after the list of members was current; NULL:
 * there is none. That list may be of a restored copy, so nothing is decided on it. */
const struct council_node *council_later_node(const struct council_view *v);
/* The member of `leaver`, if that node leaves for good and the others have a majority without it.
 * NULL: there is nothing to remove. */
const struct council_member *council_leave(const struct council_view *v,
                                           const struct node_id *leaver);

/* Whether enough nodes have been there for long enough to have a store. */
bool council_may_found(const struct council_view *v);
/* Whether every member with a vote runs, and is not stopping. */
bool council_voters_stay(const struct council_view *v);
/* Whether the members that run can decide alone. */
bool council_has_majority(const struct council_view *v);

/* Whether a node that knows `era` obeys a chair that gives it `seat`, or takes its own with 0. */
bool council_obeys(uint32_t era, uint32_t seat, bool chair_is_lost);

/* How slow the disks are that an entry waits for: the slowest of the quickest majority of seats. */
uint32_t council_sync_ms(const struct council_node *nodes, size_t count);

bool council_is_node(const struct node_id *half, const struct node_id *node);
uint32_t council_era(uint32_t seat);

#endif
