/*
 * council_era - the rules for rescues, and for two stores that meet.
 *
 * A rescue begins an era, and so does the root slice's successor if no store can exist. Peers that
 * cannot reach each other may begin the same era, so each store also has a random mark. Of two
 * stores of one era, the one remains that alone is proven. Otherwise an admin chooses.
 * Pure.
 */
#ifndef FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_ERA_H
#define FLY_NODE_CLUSTER_MANAGED_ETCD_COUNCIL_ERA_H

#include "node/cluster/managed_etcd/council.h"

/* What the peer of a slice that is not lost has answered about the store. */
struct council_copy {
    uint32_t slice;
    bool answered;
    bool may_sit;
    uint32_t seat;     /* that it has, or under which it wrote its copy; 0: neither */
    uint64_t revision; /* of the copy; 0: it has no readable copy */
    bool doubtful;     /* a rescue has begun with its member, which keeps failing */
    bool learner;      /* its member has never had a vote */
    bool shares;       /* its slice is in the store, or about to move there */
    uint32_t era;      /* the highest that it has heard of */
    uint32_t key_home;
    bool superseded; /* another store has replaced the one of this copy */
};

enum council_finding { COUNCIL_CANNOT_TELL, COUNCIL_STORE_MAY_EXIST, COUNCIL_NO_STORE };

/* Whether the slice `successor` may found a store. `copies` has all remaining slices. */
enum council_finding council_seek_store(const struct council_copy *copies, size_t count,
                                        uint32_t successor);
/* The first seat of a new era. `founders`: so many nodes may have begun an era unnoticed. 0: the
 * eras are used up. */
uint32_t council_first_seat(const struct council_copy *copies, size_t count, uint32_t founders);
/* The copy that loses least; `count`: there is none. Of equal ones it is that of the lowest slice,
 * so that two rescues at once meet at one peer, which refuses the second. */
size_t council_newest_copy(const struct council_copy *copies, size_t count);
/* As council_newest_copy, the peer on which an empty store begins. A repeated rescue passes over a
 * peer whose member keeps failing. */
size_t council_empty_heir(const struct council_copy *copies, size_t count);
/* Whether every remaining slice is on its own node, so that an empty store loses nothing. */
bool council_all_local(const struct council_copy *copies, size_t count);
/* Whether a node that knows `era` may use the member of `seat`. A node that was lost during a
 * rescue still has a working store, so it must first hear from gossip whether there is a later one.
 */
bool council_may_use(uint32_t era, uint32_t seat, bool knows_members);
/* Terms of slices begin above this in an era, so that its leaders outrank all earlier ones. */
uint64_t council_term_floor(uint32_t era);
/* Whether a node that has run for `age_ms` has heard enough to use a store. Gossip settles on the
 * first answer, which may come from another node that has missed a rescue. `unheard`: remembered
 * peers that gossip does not list. `has_witness`: another peer serves. */
bool council_has_heard(size_t unheard, bool has_witness, int64_t age_ms);

struct council_store {
    uint32_t era;  /* 0: there is none */
    uint16_t mark; /* 0: the first era, or not known */
};

/* A rescue draws a mark below this bit. With the bit, a mark still names the same store. */
enum { COUNCIL_RAISED = 1 << 15 };

/* The latest canvasses that a node has answered. Several may be under way at once. */
enum { COUNCIL_ASKED_MAX = 8, COUNCIL_ASKED_MS = 60000 };
struct council_asked {
    uint16_t marks[COUNCIL_ASKED_MAX];
    int64_t until_ms[COUNCIL_ASKED_MAX];
    size_t next;
};

void council_note_asked(struct council_asked *asked, uint16_t mark, int64_t now_ms);
/* Whether the rescue that began this store has seen the node's copy. An old answer does not count:
 * the node was cut off after it, and its store may have regained a quorum. */
bool council_was_asked(const struct council_asked *asked, struct council_store store,
                       int64_t now_ms);

/* Orders all stores. No node ever goes from a store to a lower one. */
uint32_t council_rank(struct council_store store);
struct council_store council_store_of_rank(uint32_t rank);
/* Whether the two may be one store. */
bool council_is_same(struct council_store a, struct council_store b);
/* Whether the two are different stores of one era. */
bool council_is_rival(struct council_store a, struct council_store b);
/* As council_term_floor, and above the terms of all lower stores of the era. */
uint64_t council_store_term_floor(struct council_store store);
/* The numbers that each slice skips in a new store. A higher store ends up with higher numbers, so
 * that no node has seen more of a slice than the surviving log has. 0: any count will do. */
uint32_t council_skip(struct council_store store);

/* A log that has reached this term has made the skip of the drawn mark, and lacks only the rest. */
struct council_rise {
    uint64_t from_term;
    uint32_t skip; /* 0: the store has not risen */
};
struct council_rise council_rise_of(struct council_store store);

/* What peers announce. All zero: nothing. */
struct council_stores {
    struct council_store highest;
    struct council_store proven; /* the highest of those that a peer calls proven */
    bool has_rival;              /* `highest` has one */
    bool has_proven_rival;       /* `proven` has one that is proven too */
};

void council_note_store(struct council_stores *all, struct council_store store, bool is_proven);
/* Whether the latest era has several stores, and none may take the others' nodes: both are proven,
 * or neither is, or the proven one has yet to rise. */
bool council_is_disputed(const struct council_stores *all);
/* The store whose leaders a node follows: the highest, or in a dispute the one that it has had. */
struct council_store council_followed(const struct council_stores *all, struct council_store had);

struct council_user {
    struct council_store store;
    bool is_proven;
    bool has_heard; /* as council_has_heard says */
};

/* A store is proven once a running peer has served with it for so long. A shorter time would favour
 * whichever machine boots first after a power failure. */
enum { COUNCIL_PROVEN_MS = 300000 };

/* `served_ms`: for how long this process has served with its store. */
bool council_is_proven(const struct council_stores *all, const struct council_user *own,
                       int64_t served_ms);
/* The store that this node is to use from now on. It is never lower than the present one. */
struct council_store council_next_store(const struct council_stores *all,
                                        const struct council_user *own);

#endif
