/*
 * identity_keys - replaces the keys in the state directory of an existing node. After a crash at
 * any point, the directory still opens. Each function changes *identity only when it succeeds.
 */
#ifndef FLY_NODE_STATEDIR_IDENTITY_KEYS_H
#define FLY_NODE_STATEDIR_IDENTITY_KEYS_H

#include "node/statedir/identity.h"

enum fly_status identity_save_group(struct identity *identity, const struct seal_ring *group,
                                    struct fly_error *error);
/* Names the key in cluster.json. `secret` NULL: this node has none, and issuer.key is removed. */
enum fly_status identity_save_issuer(struct identity *identity, const struct token_public_key *key,
                                     const struct token_secret_key *secret,
                                     struct fly_error *error);
/* Whether these are the private keys of the two CAs that the record names. */
bool identity_ca_matches(const struct cluster_record *record, const char *tls_ca,
                         const struct identity_ca *ca);
enum fly_status identity_save_ca(struct identity *identity, const struct identity_ca *ca,
                                 struct fly_error *error);

/* Generates the keys that the role admit needs, in memory. */
enum fly_status identity_make_admission_keys(struct identity *identity, struct fly_error *error);
/* Writes those keys, the CA's records for them, and the credential that has the role. */
enum fly_status identity_save_promotion(struct identity *identity, struct fly_error *error);

#endif
