/*
 * sync - keeps this node's key store equal to those of the other nodes.
 *
 * Gossip carries each node's digests. A thread calls Keys.Sync on a node whose digests differ, and
 * now and then on a contact that gossip does not hear, because the two may have different gossip
 * keys. On a key holder, the thread also moves rotations on. While nothing differs, it sleeps.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_SYNC_H
#define FLY_NODE_CLUSTER_KEYS_SYNC_H

#include "gossip/udp.h"
#include "node/cluster/keys/contacts.h"
#include "node/cluster/keys/store.h"

struct key_sync;

/* Borrows the store until destroy. */
struct key_sync *key_sync_create(struct key_store *store);
/* NULL is fine. */
void key_sync_destroy(struct key_sync *y);

/* Asks contacts for what this node missed while it was down. Blocks for a few seconds at most. */
void key_sync_catch_up(struct key_sync *y);
struct old_peer {
    char name[NODE_NAME_SIZE];
    uint32_t software;
};
/* A peer that is too old, if only such nodes have answered the catch-up; otherwise NULL. */
const struct old_peer *key_sync_old_cluster(const struct key_sync *y);
/* The catch-up for a node that has just joined through `admitter`, which becomes its first contact.
 */
enum fly_status key_sync_first(struct key_sync *y, const struct contact *admitter,
                               struct fly_error *error);

/* `gossip` NULL: a cluster of one. `on_revoked` runs on any thread. */
void key_sync_start(struct key_sync *y, struct gossip_thread *gossip,
                    void (*on_revoked)(void *user), void *user);
/* Waits for a call that is under way. Twice is fine. */
void key_sync_stop(struct key_sync *y);

/* --- any thread --- */

/* The members or the store have changed. */
void key_sync_wake(struct key_sync *y);
/* A key holder has said that this node is revoked. */
bool key_sync_is_revoked(struct key_sync *y);
struct contacts *key_sync_contacts(const struct key_sync *y);
/* Exchanges with every other key holder that is up; blocks, and must not hold the store's lock.
 * UNAVAILABLE: fewer than half of the key holders, this one included, have this node's state. */
enum fly_status key_sync_replicate(struct key_sync *y, struct fly_error *error);

#endif
