/*
 * admitting - the thread of a node that admits others: the Join service, and join tokens for
 * admins.
 *
 * A join writes to the disk before it is answered, so it may not be done on the node's loop: calls
 * that were let through wait here, and are answered one after the other. Key holders share their
 * join tokens: a use or a revocation counts once half of them have stored it. What it knows of the
 * members it asks gossip. Shell.
 */
#ifndef FLY_NODE_CLUSTER_JOIN_ADMITTING_H
#define FLY_NODE_CLUSTER_JOIN_ADMITTING_H

#include "gossip/udp.h"
#include "node/cluster/join/join.h"
#include "node/cluster/keys/sync.h"
#include "proto/rpc/server.h"

struct admitting;

struct admitting_config {
    struct key_store *store;      /* borrowed; of a key holder */
    struct key_sync *sync;        /* borrowed */
    struct gossip_thread *gossip; /* borrowed; NULL: alone (dev) */
    struct join_address address;  /* where this node takes RPC: what tokens say */
    const char *gossip_address;   /* "10.0.0.5:7400"; copied */
};

struct admitting *admitting_create(const struct admitting_config *config);
/* Turns away what waits, ends the thread. NULL is fine. */
void admitting_destroy(struct admitting *a);
/* Takes a call of Join, or of Admin's join tokens, that may be made; answers it later, or now when
 * too many wait. `version` is the cluster's. */
void admitting_call(struct admitting *a, struct rpc_call *call, uint32_t version);

#endif
