/*
 * successor - decides which slice records text keys and used invites once the first slice is lost.
 *
 * Each node has a record of the slices that it knows, and of those that have become a successor.
 * A record only grows, and records merge in any order. A node's candidate is the lowest slice of
 * its record that no admin has declared lost, whether or not that slice's peer is alive.
 *
 * Only the candidate's own peer can make it the successor, and only after every remaining slice of
 * its record has agreed. A peer agrees when its stored record has the same candidate, and it sends
 * that record with its answer. Of two candidates that know one peer in common, at least one thus
 * learns of the other. The higher one then yields, unless it has already succeeded, which the lower
 * one learns from its answer.
 *
 * A retired slice has no peer, so it is no candidate and has no vote. It remains the home if it is
 * one. A leader retires a slice only while it knows the home, so that this knowledge is not lost
 * with the slice's peer. The module does no I/O.
 */
#ifndef FLY_NODE_CLUSTER_CORE_CATALOG_SUCCESSOR_H
#define FLY_NODE_CLUSTER_CORE_CATALOG_SUCCESSOR_H

#include "node/cluster/core/catalog/seen.h"

enum { SUCCESSOR_SLICES_MAX = 1024 }; /* a full record has no candidate */

struct successor_slice {
    uint32_t tag;
    bool has_succeeded;
    bool agrees; /* to this node's own slice; neither stored nor sent */
};

struct successor_record {
    uint64_t version; /* counts the changes that must be stored */
    uint32_t count;
    struct successor_slice slices[SUCCESSOR_SLICES_MAX];
};

/* The caller writes `known` to the disk, and copies it to `stored` once it is there. */
struct successor {
    uint32_t first;          /* the cluster's first slice */
    uint32_t own;            /* 0: this node is no peer */
    const struct seen *seen; /* says which slices are lost */
    struct successor_record known;
    struct successor_record stored;
    uint32_t retired_count;
    uint32_t retired[SUCCESSOR_SLICES_MAX];
};

/* Adds what this node has seen, or one entry of a peer's stored record. */
void successor_note(struct successor *s, uint32_t tag, bool has_succeeded);
/* False: this node knew it already. */
bool successor_note_retired(struct successor *s, uint32_t tag);
/* Takes a peer's vote, after the entries of the same answer. */
void successor_take_vote(struct successor *s, uint32_t from, uint32_t vote);
/* Makes this node's slice the successor, if it is the candidate and all others have agreed. */
void successor_decide(struct successor *s);

bool successor_is_lost(const struct successor *s, uint32_t tag);
/* Whether the slice is neither lost nor retired. */
bool successor_has_peer(const struct successor *s, uint32_t tag);
/* The slice that records text keys. 0: there is none yet, or this node cannot tell. */
uint32_t successor_home(const struct successor *s);
/* 0: no successor is needed, or no slice remains. */
uint32_t successor_candidate(const struct successor *s);
/* The candidate of the stored record, which is all that this node may tell others. */
uint32_t successor_vote(const struct successor *s);
/* Whether this is another node's slice, which remains and has not agreed to this node's. */
bool successor_awaits(const struct successor *s, const struct successor_slice *slice);

#endif
