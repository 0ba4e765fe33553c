/*
 * invite - the one word with which a person signs in for the first time.
 *
 *   fly-invite-1.<base64url of>
 *     SHA-256 of the TLS authority's certificate (32) ‖ id (8) ‖ scopes (4) ‖ expires, s (4)
 *     ‖ session, s (4) ‖ subject (1 + n) ‖ edges (1 + n) ‖ seal (16)
 *     ‖ check (4): the first bytes of BLAKE2b-256 of all before
 *
 * Whoever holds it can find the cluster, knows its certificate, and may become `subject` there,
 * once. The seal is a keyed BLAKE2b under a key made from the issuer's: only who could sign the
 * token can make an invite or judge one, and nobody has to keep it. That it is used once is kept in
 * a slice's log (decision 0021). It is a secret: never logged. Pure.
 */
#ifndef FLY_PROTO_MODEL_INVITE_H
#define FLY_PROTO_MODEL_INVITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/auth/cluster.h"
#include "proto/auth/token.h"
#include "proto/auth/token_claims.h"
#include "proto/base/status.h"
#include "proto/model/key.h"

enum {
    INVITE_ID_SIZE = 8,
    INVITE_ID_TEXT_SIZE = 17, /* hex and the NUL */
    INVITE_SEAL_SIZE = 16,
    INVITE_EDGES_SIZE = 192, /* URLs with commas between, and the NUL */
    INVITE_TEXT_MAX = 512,   /* with the NUL */
};

/* A hashed key is remembered for 24 hours after it was settled. Less, as clocks are set. */
#define INVITE_LIFE_MAX_MS (23 * INT64_C(3600000))
#define INVITE_SESSION_MIN_MS INT64_C(60000)
#define INVITE_SESSION_MAX_MS (365 * INT64_C(86400000))
#define INVITE_SESSION_DEFAULT_MS (30 * INT64_C(86400000))

struct invite {
    uint8_t tls_ca_hash[CLUSTER_HASH_SIZE];
    uint8_t id[INVITE_ID_SIZE]; /* see invite_stamp; before 0.14.0, all random */
    uint32_t scopes;            /* set of enum token_scope */
    uint32_t expires_s;         /* Unix: until then it may be used */
    uint32_t session_s;         /* a token that it gives lives so long, and may be renewed */
    char subject[TOKEN_SUBJECT_SIZE];
    char edges[INVITE_EDGES_SIZE]; /* that can take it */
    uint8_t seal[INVITE_SEAL_SIZE];
};

/* Overwrites the first five bytes of the random id with the low bits of the time of issue. Nodes of
 * any version accept such an id. */
void invite_stamp(struct invite *invite, int64_t now_ms);
/* The time of issue. For an invite without a stamp, the earliest possible time. */
int64_t invite_issued_ms(const struct invite *invite);

/* Puts the seal in. FLY_CHECKs what decode would refuse. */
void invite_seal(struct invite *invite, const struct token_secret_key *issuer);
bool invite_sealed_by(const struct invite *invite, const struct token_secret_key *issuer);
/* The same for an invite whose use a successor of the first slice records; 0: the first slice. The
 * seal covers that slice's tag, so no other slice can take a used invite for a new one. */
void invite_seal_for(struct invite *invite, const struct token_secret_key *issuer,
                     uint32_t successor);
bool invite_sealed_for(const struct invite *invite, const struct token_secret_key *issuer,
                       uint32_t successor);
/* The key that is settled in the root slice when the invite is used. */
void invite_key(const struct invite *invite, struct fly_key *out);
void invite_id_format(const struct invite *invite, char out[static INVITE_ID_TEXT_SIZE]);

/* Writes the word, NUL-terminated; returns its size. */
size_t invite_encode(const struct invite *invite, char out[static INVITE_TEXT_MAX]);
/* Strict; blanks and line ends in it and around it are passed over, since it was pasted.
 * INVALID_ARGUMENT tells no invite at all from a cut or mistyped one, and never quotes it;
 * UNIMPLEMENTED: of a newer version. The seal is not judged. */
enum fly_status invite_decode(const char *text, struct invite *out, struct fly_error *error);

#endif
