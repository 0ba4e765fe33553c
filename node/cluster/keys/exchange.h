/*
 * exchange - both sides of Keys.Sync. After one call, both nodes have merged each other's state.
 *
 * Each message is encrypted and authenticated between the two node keys, so the exchange depends
 * on neither the gossip key nor TLS, whose CA a revoked key holder still has. A replayed request
 * changes nothing, and a reply names its request. Both functions wait for the disk.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_EXCHANGE_H
#define FLY_NODE_CLUSTER_KEYS_EXCHANGE_H

#include "node/cluster/keys/contacts.h"
#include "node/cluster/keys/store.h"
#include "proto/rpc/server.h"

struct key_answer {
    bool revoked;      /* a key holder has said so of this node; the status is UNAUTHENTICATED */
    uint32_t software; /* the other node's release; 0: unknown. One that is too old is not asked. */
};

/* Takes the store's lock, but not while it waits for the other node. */
enum fly_status key_exchange_call(struct key_store *store, const struct contact *to,
                                  int64_t timeout_ms, struct key_answer *heard,
                                  struct fly_error *error);
/* Answers the call. */
void key_exchange_serve(struct key_store *store, struct rpc_call *call);

/* Tells this node's contacts that it is a stray (strays.h). Blocks for some seconds. */
void key_exchange_report_stray(struct key_store *store);

#endif
