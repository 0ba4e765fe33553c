/*
 * tls_ca - the certificates of a cluster's TLS CA, as PEM texts.
 *
 * The CA keeps its key and its name for ever, and signs a new certificate for itself before the old
 * one expires. Each of these certificates verifies every node. Invites and cluster.json pin the
 * founding certificate, and any one certificate can verify the others.
 */
#ifndef FLY_RPC_TLS_CA_H
#define FLY_RPC_TLS_CA_H

#include <stdbool.h>
#include <stdint.h>

enum { TLS_CA_TEXT_SIZE = 1536, TLS_CA_HASH_SIZE = 32 };

/* Copies the certificate whose DER has this SHA-256. False: `text` has no such certificate. */
bool tls_ca_find(const char *text, const uint8_t hash[static TLS_CA_HASH_SIZE],
                 char out[static TLS_CA_TEXT_SIZE]);
/* Replaces the certificate in `known` with the one in `offered` that the same CA has signed for
 * itself and that is valid for longest. `offered` may come from anybody. False: nothing changed. */
bool tls_ca_update(char known[static TLS_CA_TEXT_SIZE], const char *offered);
/* Whether the first certificates of both texts belong to the same CA. */
bool tls_ca_is_same(const char *a, const char *b);

#endif
