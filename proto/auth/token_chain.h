/*
 * token_chain - a user's token, as it was issued or as its holders narrowed it, without any node.
 *
 *   issued ~ limits ~ limits      each a v4.public token; limits: {"scope":…,"exp":…,"region":…}
 *
 * Each link is signed with the secret half of the signature before it, and that half is zero in the
 * chain. So no link can be taken off or changed, and all limits hold together. A limit that is not
 * known here makes the token void. Source: Galindo and Garcia, "A Schnorr-like lightweight
 * identity-based signature scheme", 2009. Pure.
 */
#ifndef FLY_WIRE_TOKEN_CHAIN_H
#define FLY_WIRE_TOKEN_CHAIN_H

#include "proto/auth/token_claims.h"

enum { TOKEN_LINKS_MAX = 4, TOKEN_REGION_SIZE = 16 };

struct token_limits {
    uint32_t scopes;
    int64_t expires_ms;
    char region[TOKEN_REGION_SIZE]; /* of A-Z, 0-9 and -; "": any */
};

struct token_chain {
    struct token links[TOKEN_LINKS_MAX];
    size_t count;
    struct token_claims claims; /* as far as all limits leave them */
    char region[TOKEN_REGION_SIZE];
};

/* Takes it apart WITHOUT verifying it. INVALID_ARGUMENT leaves *out undefined. */
enum fly_status token_chain_peek(const char *text, size_t size, struct token_chain *out,
                                 struct fly_error *error);
/* Only what it says of itself. False, *out untouched: it is no token. */
bool token_claims_peek(const char *text, struct token_claims *out);
/* As token_signed_by, and as costly for each link. */
bool token_chain_signed_by(const struct token_chain *chain, const struct token_public_key *issuer,
                           struct fly_bytes implicit);
/* The text of the chain with one more link; the chain is used up. FAILED_PRECONDITION: it has as
 * many as it may. */
enum fly_status token_chain_narrow(struct token_chain *chain, const struct token_limits *limits,
                                   char out[static TOKEN_TEXT_MAX + 1], struct fly_error *error);

#endif
