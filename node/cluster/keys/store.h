/*
 * store - this node's trust state, secret keys and join tokens, in memory and on the disk.
 *
 *   DIR/trust   a TrustFile; absent until the first rotation, revocation or promotion
 *
 * gossip.key, issuer.key and the issuer in cluster.json follow that file. The node's own struct
 * identity keeps the keys of its start, so running code reads a key_view.
 *
 * Readers never wait for the disk. Writers take key_store_lock, and may wait.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_STORE_H
#define FLY_NODE_CLUSTER_KEYS_STORE_H

#include "fly/v1/keys.pb-c.h"
#include "gossip/gossip.h"
#include "node/cluster/core/trust/trust.h"
#include "node/cluster/keys/admission.h"
#include "node/statedir/identity.h"

#define KEY_STORE_FILE "trust"

struct key_store;

/* The keys in force. Wipe a copy after use. */
struct key_view {
    struct gossip_keys digests;
    struct seal_ring group;
    uint8_t env_key[SEAL_KEY_SIZE];
    uint32_t issuer_count;
    struct token_public_key issuers[TRUST_KEYS_MAX]; /* accepted; newest first */
    struct token_public_key active_issuer;
    uint32_t secret_count;
    struct token_secret_key secrets[TRUST_KEYS_MAX]; /* of those issuers, as far as they are here */
    int64_t promoted_ms;                             /* this node's (trust.h) */
};

/* NULL: this node does not have it. */
const struct token_secret_key *key_view_secret(const struct key_view *view,
                                               const struct token_public_key *key);

/* Borrows the identity until close. DATA_LOSS: a file is damaged. */
enum fly_status key_store_open(struct key_store **out, const struct identity *identity,
                               struct fly_error *error);
/* NULL is fine. */
void key_store_close(struct key_store *s);
/* `changed` runs on the writer's thread, under its lock, after the view has changed. */
void key_store_listen(struct key_store *s, void (*changed)(void *user), void *user);

/* --- readers, on any thread --- */

/* Changes whenever the view does. Nearly free. */
uint64_t key_store_version(const struct key_store *s);
void key_store_view(struct key_store *s, struct key_view *out);
bool key_store_accepts(struct key_store *s, const struct node_id *id);
/* The same with a reason: UNAUTHENTICATED. */
enum fly_status key_store_check(struct key_store *s, const struct node_id *id, const char *name,
                                struct fly_error *error);
/* Lends the state until key_store_read_end. Call no other function of the store in between. */
const struct trust *key_store_read(struct key_store *s);
/* The same, with a copy of the view. */
const struct trust *key_store_read_view(struct key_store *s, struct key_view *out);
void key_store_read_end(struct key_store *s);

/* --- writers; all but the first two need the lock --- */

void key_store_lock(struct key_store *s);
/* Publishes what changed. */
void key_store_unlock(struct key_store *s);
/* A copy of the node's identity with the keys in force. The address never changes. */
const struct identity *key_store_identity(const struct key_store *s);
/* NULL: this node is not a key holder. The address never changes. */
struct admission_book *key_store_book(const struct key_store *s);
const struct trust *key_store_trust(const struct key_store *s);
/* A copy of the state, to change and commit. */
struct trust *key_store_draft(struct key_store *s);
/* Saves the draft and puts it in force. After an error, the earlier state stays in force. */
enum fly_status key_store_commit(struct key_store *s, struct fly_error *error);
/* The next commit saves the key, if the draft accepts it. */
void key_store_add_secret(struct key_store *s, const struct token_secret_key *secret);
bool key_store_has_secret(const struct key_store *s, const uint8_t key[static TRUST_KEY_SIZE]);

/* --- store_share.c: what nodes tell each other; needs the lock --- */

/* Packs a KeySyncBody for a node with these roles. The caller wipes and frees the bytes. */
uint8_t *key_store_tell(struct key_store *s, uint32_t roles, struct fly_bytes reply_to,
                        size_t *size);
/* Merges what a node with these roles told. A state whose signer is not an accepted key holder is
 * ignored. */
enum fly_status key_store_learn(struct key_store *s, uint32_t roles,
                                const Fly__V1__KeySyncBody *body, struct fly_error *error);

#endif
