/*
 * node_keys - puts the key store's keys and revocations into force in all parts of a node.
 */
#ifndef FLY_NODE_LOOP_NODE_KEYS_H
#define FLY_NODE_LOOP_NODE_KEYS_H

#include <stdatomic.h>

#include "node/cluster/keys/strays.h"
#include "node/cluster/keys/sync.h"
#include "node/cluster/keys/worker.h"

struct node;

struct node_keyring {
    struct key_store *store;
    struct key_sync *sync;
    struct worker *worker; /* for Keys.Sync and Keys.Change; it never calls another node */
    struct key_view view;  /* in force on the loop */
    uint64_t version;      /* of `view` */
    int64_t promoted_ms;   /* the promotion that this start has already acted on */
    atomic_bool told_revoked;
    bool restart; /* the process starts again after it has stopped */
};

/* After the identity, before all else. In a cluster, it first learns what this node missed, and
 * gets the roles of a key holder if an admin has granted them. UNAUTHENTICATED: revoked. */
enum fly_status node_keys_open(struct node *n, struct fly_error *error);
/* Instead of node_keys_open: tells other nodes that this one cannot start without its address. */
void node_keys_report_lost_address(struct node *n);
/* After gossip has started, if there is any. `opened` false: the node has failed to start, so it
 * knows no members and must not advance a rotation. */
void node_keys_start(struct node *n, bool opened);
/* True: the node must stop, because it is revoked or restarts. */
bool node_keys_turn(struct node *n);
/* Before gossip stops. */
void node_keys_stop(struct node *n);
void node_keys_close(struct node *n);
/* gossip_config.refuses */
bool node_keys_refuses(void *store, const struct node_id *id);

#endif
