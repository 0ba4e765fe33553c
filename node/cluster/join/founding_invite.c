/* founding_invite - the word with which whoever founds a cluster signs in. */
#include <string.h>

#include <sodium.h>

#include "node/cluster/join/founding_parts.h"

enum fly_status founding_invite(const struct identity *identity, const char *edge, int64_t now_ms,
                                char out[static INVITE_TEXT_MAX], struct fly_error *error)
{
    struct invite invite = {
        .scopes = TOKEN_SCOPE_ALL & ~TOKEN_SCOPE_TEND,
        .expires_s = (uint32_t)((now_ms + INVITE_LIFE_MAX_MS) / 1000),
        .session_s = INVITE_SESSION_DEFAULT_MS / 1000,
        .subject = "admin",
    };
    struct token_secret_key issuer;

    if (!fly_copy_string(invite.edges, sizeof invite.edges, edge)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "the address is too long for an invite");
    }
    enum fly_status status = identity_issuer(identity, &issuer, error);
    if (status == FLY_OK) {
        memcpy(invite.tls_ca_hash, identity->record.tls_ca_hash, sizeof invite.tls_ca_hash);
        randombytes_buf(invite.id, sizeof invite.id);
        invite_stamp(&invite, now_ms);
        invite_seal(&invite, &issuer);
        (void)invite_encode(&invite, out);
    }
    sodium_memzero(&issuer, sizeof issuer);
    return status;
}
