/*
 * store_parts - what store.c and store_share.c share.
 */
#ifndef FLY_NODE_CLUSTER_KEYS_STORE_PARTS_H
#define FLY_NODE_CLUSTER_KEYS_STORE_PARTS_H

#include <pthread.h>
#include <stdatomic.h>

#include "node/cluster/keys/store.h"
#include "node/cluster/keys/strays.h"

enum { KEY_STORE_SECRETS_MAX = 2 * TRUST_KEYS_MAX }; /* before a commit drops the unused ones */

struct key_store {
    const struct identity *source;
    atomic_uint_fast64_t version;

    pthread_mutex_t read_lock; /* a writer holds both locks to change the next two */
    struct trust *trust;
    struct key_view view;
    struct stray strays[STRAYS_MAX];

    pthread_mutex_t write_lock; /* everything below */
    struct identity identity;   /* as on the disk */
    struct admission_book *book;
    struct trust *draft;
    uint8_t *encoded; /* of `trust` */
    size_t encoded_size;
    uint8_t *draft_encoded;
    Fly__V1__SignedTrust *relayed; /* what a node that cannot sign passes on; may be NULL */
    uint32_t secret_count;
    struct token_secret_key secrets[KEY_STORE_SECRETS_MAX];
    bool unsaved;                 /* of `secrets` */
    struct gossip_keys published; /* at the last change of `version` */
    bool lacks_address;           /* this node tells others so */
    void (*changed)(void *user);
    void *user;
};

/* Copies the message. */
void key_store_set_relayed(struct key_store *s, const Fly__V1__SignedTrust *message);
/* Adds the secrets of a message's `token_keys`. */
void key_store_add_seeds(struct key_store *s, const ProtobufCBinaryData *seeds, size_t count);
/* Points `out` at the seeds of s->secrets; returns their number. */
size_t key_store_seeds(struct key_store *s, ProtobufCBinaryData out[static KEY_STORE_SECRETS_MAX]);

#endif
