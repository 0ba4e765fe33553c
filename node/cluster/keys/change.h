/*
 * change - Keys.Change and Keys.List, once the node's loop has found the nodes that are meant.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_CHANGE_H
#define FLY_NODE_CLUSTER_KEYS_CHANGE_H

#include "node/cluster/keys/store.h"
#include "proto/auth/token_claims.h"
#include "proto/rpc/server.h"

enum { KEY_CHANGE_TARGETS_MAX = 16 };

struct key_target {
    struct node_id id;
    char name[NODE_NAME_SIZE]; /* "": not known */
    bool may_hold_keys;
};

struct key_change {
    Fly__V1__KeyChange what;
    char by[TOKEN_SUBJECT_SIZE];
    uint32_t target_count;
    struct key_target targets[KEY_CHANGE_TARGETS_MAX]; /* lost machines may share a name */
    uint32_t known_count;
    struct node_id known[]; /* every node that this node has met, for a state that closes */
};

/* On a key holder. Waits for the disk, and answers the call. */
void key_change_apply(struct key_store *store, const struct key_change *change,
                      struct rpc_call *call);

/* --- listing.c --- */

/* As ClusterKey.id has it. */
void key_listing_id(enum trust_kind kind, const uint8_t key[static TRUST_KEY_SIZE],
                    char out[static TOKEN_KID_SIZE]);
/* Answers Keys.List at once. */
void key_listing_reply(struct key_store *store, int64_t founded_ms,
                       const struct gossip_member *members, uint32_t count, struct rpc_call *call);

#endif
