/*
 * trust - which keys a cluster uses and which nodes it refuses.
 *
 * Key holders change their copies and merge each other's, in any order and any number of times, so
 * a change needs no quorum and no coordinator (decision 0056). Every other node has one key
 * holder's signed copy, which it can relay. A cluster that never
 * rotated a key or revoked a node has an empty state, and uses the keys that it was founded with.
 *
 * A key moves through three phases, and each step waits until all live nodes have the same state:
 *
 *   STAGED   nodes accept the key
 *   ACTIVE   nodes use the key, and still accept the earlier keys
 *   SOLE     nodes reject the earlier keys
 *
 * Pure. Times are wall-clock milliseconds.
 */
#ifndef FLY_NODE_CLUSTER_CORE_TRUST_TRUST_H
#define FLY_NODE_CLUSTER_CORE_TRUST_TRUST_H

#include "proto/auth/credential.h"
#include "proto/auth/seal.h"

enum {
    TRUST_KEY_SIZE = 32,
    TRUST_KEYS_MAX = 64,
    TRUST_ROTATIONS_MAX = 60, /* the other places are for rotations that run concurrently */
    TRUST_NODES_MAX = 8192,
    TRUST_BYTES_MAX = 8192 + TRUST_NODES_MAX * (NODE_ID_SIZE + 1 + 16 + NODE_NAME_SIZE),
};

/* No token that a replaced key signed is valid for longer. */
#define TRUST_TOKEN_KEY_OVERLAP_MS (367 * INT64_C(86400000))

enum trust_kind { TRUST_GOSSIP, TRUST_TOKEN, TRUST_KINDS };
enum trust_phase { TRUST_STAGED = 1, TRUST_ACTIVE, TRUST_SOLE };

struct trust_key {
    uint8_t bytes[TRUST_KEY_SIZE]; /* a gossip key, or the public half of a token key */
    int64_t epoch;                 /* its creation, made to increase; 0: the founding key */
    int64_t active_ms;
    uint32_t revocations; /* how many nodes were revoked when the key was created */
    uint8_t phase;
    uint8_t seal_id; /* of a gossip key (seal.h) */
};

struct trust_series {
    uint32_t count;
    struct trust_key keys[TRUST_KEYS_MAX]; /* newest first */
};

enum trust_node_flag {
    TRUST_LISTED = 1 << 0,
    TRUST_REVOKED = 1 << 1,
    TRUST_HELD_KEYS = 1 << 2, /* revoked as a key holder */
};

struct trust_node {
    struct node_id id;
    uint8_t flags;
    int64_t revoked_ms;
    int64_t promoted_ms;       /* when an admin last made the node a key holder; 0: never */
    char name[NODE_NAME_SIZE]; /* of a revoked node */
};

/* All zero: empty. About 1 MB, of which only the used part is touched: copy it with trust_copy. */
struct trust {
    /* A revoked node could sign new credentials, so only listed nodes are accepted. */
    bool closed;
    /* Keys the commitments to environment variables, which must not change with the gossip key.
     * Zero until the first rotation. */
    uint8_t env_key[TRUST_KEY_SIZE];
    struct trust_series series[TRUST_KINDS];
    uint32_t node_count;
    struct trust_node nodes[TRUST_NODES_MAX]; /* ordered by id */
};

void trust_copy(struct trust *to, const struct trust *from);
/* False: too many nodes, and `into` is incomplete. */
bool trust_merge(struct trust *into, const struct trust *from);
/* Whether a node that cannot sign replaces its copy, which `signer` signed, with `offered`. It
 * never merges, because no key holder could then learn the result from it. */
bool trust_supersedes(const struct trust *offered, const struct trust *current,
                      const struct node_id *signer);

/* --- nodes; false: the table is full --- */

/* NULL: the state says nothing about the node. */
const struct trust_node *trust_find(const struct trust *t, const struct node_id *id);
bool trust_is_revoked(const struct trust *t, const struct node_id *id);
/* Whether a valid credential of this node is accepted. */
bool trust_accepts(const struct trust *t, const struct node_id *id);
bool trust_list(struct trust *t, const struct node_id *id);
bool trust_promote(struct trust *t, const struct node_id *id, int64_t now_ms);
/* With `held_keys`, the state becomes closed: list the remaining nodes first. */
bool trust_revoke(struct trust *t, const struct node_id *id, const char *name, bool held_keys,
                  int64_t now_ms);

/* --- keys --- */

/* NULL: the founding key is in use. */
const struct trust_key *trust_active(const struct trust *t, enum trust_kind kind);
/* Whether a revoked node knew the key. `key` NULL: the founding key. */
bool trust_exposed(const struct trust *t, enum trust_kind kind, const struct trust_key *key);
/* The key of a rotation that is in progress and worth finishing; NULL: there is none. */
const struct trust_key *trust_pending(const struct trust *t, enum trust_kind kind);
/* Puts the founding key into an empty series. Only its `bytes` and `seal_id` count. */
void trust_begin_series(struct trust *t, enum trust_kind kind, const struct trust_key *founding);
/* Does that, and stages `fresh`. False: the series is full. */
bool trust_rotate(struct trust *t, enum trust_kind kind, const struct trust_key *founding,
                  const uint8_t fresh[static TRUST_KEY_SIZE], int64_t now_ms);
/* Drops the keys before the active one. */
void trust_retire(struct trust *t, enum trust_kind kind);
/* Moves rotations one phase on. A key holder calls it when all live nodes have this state.
 * `can_sign`: the caller has the secret of the newest token key. `passed_ms`: a date that has
 * certainly passed (timeline.h), by which earlier token keys are dropped. False: nothing changed.
 */
bool trust_advance(struct trust *t, bool can_sign, int64_t now_ms, int64_t passed_ms);
/* The active gossip key, then the newest others. False: the founding key is in use. */
bool trust_gossip_ring(const struct trust *t, struct seal_ring *out);

/* --- trust_codec.c --- */

size_t trust_encode(const struct trust *t, uint8_t out[static TRUST_BYTES_MAX]);
/* Accepts only what trust_encode writes. False leaves *out undefined. */
bool trust_decode(struct fly_bytes bytes, struct trust *out);
/* Of an encoded state; never 0. */
uint32_t trust_digest(struct fly_bytes encoded);
/* Negative if `a` comes first in a series. */
int trust_key_order(const struct trust_key *a, const struct trust_key *b);

#endif
