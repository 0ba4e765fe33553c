/* store_share - what a node tells another node about the cluster's keys, and what it believes. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/keys/packed.h"
#include "node/cluster/keys/store_parts.h"
#include "node/statedir/identity_keys.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

static const char domain[] = "flylight-trust-1";

static bool between_holders(const struct key_store *s, uint32_t roles)
{
    return s->book != NULL && (roles & NODE_ROLE_ADMIT) != 0;
}

uint8_t *key_store_tell(struct key_store *s, uint32_t roles, struct fly_bytes reply_to,
                        size_t *size)
{
    Fly__V1__KeySyncBody body = FLY__V1__KEY_SYNC_BODY__INIT;
    Fly__V1__SignedTrust own = FLY__V1__SIGNED_TRUST__INIT;
    Fly__V1__KeySecrets secrets = FLY__V1__KEY_SECRETS__INIT;
    ProtobufCBinaryData seeds[KEY_STORE_SECRETS_MAX];
    uint8_t credential[CREDENTIAL_BYTES_MAX];
    uint8_t signature[NODE_SIGNATURE_SIZE];
    struct identity *id = &s->identity;
    char *join_tokens = NULL;

    body.reply_to = (ProtobufCBinaryData){reply_to.size, (uint8_t *)reply_to.data};
    body.lacks_address = s->lacks_address;
    body.trust = s->relayed;
    if (s->book != NULL) {
        node_sign(&id->keys, domain, (struct fly_bytes){s->encoded, s->encoded_size}, signature);
        own.state = (ProtobufCBinaryData){s->encoded_size, s->encoded};
        own.credential =
            (ProtobufCBinaryData){credential_encode(&id->credential, credential), credential};
        own.signature = (ProtobufCBinaryData){sizeof signature, signature};
        body.trust = &own;
    }
    if (between_holders(s, roles)) {
        secrets.token_keys = seeds;
        secrets.n_token_keys = key_store_seeds(s, seeds);
        secrets.join_tokens = join_tokens = admission_book_export(s->book, fly_clock_wall_ms());
        body.secrets = &secrets;
    }
    if (between_holders(s, roles) && id->has_ca) {
        secrets.ca_key = (ProtobufCBinaryData){crypto_sign_SEEDBYTES, id->ca.keys.secret};
        secrets.tls_ca_key = id->ca.tls_key;
    }
    uint8_t *bytes = packed_make(&body.base, size);
    free(join_tokens);
    return bytes;
}

static bool is_believed(const struct key_store *s, const Fly__V1__SignedTrust *told,
                        struct credential *signer)
{
    const struct cluster_record *record = &s->identity.record;
    struct fly_error error;

    return told != NULL && told->signature.len == NODE_SIGNATURE_SIZE &&
           credential_decode(told->credential.data, told->credential.len, signer, &error) ==
               FLY_OK &&
           (signer->roles & NODE_ROLE_ADMIT) != 0 && trust_accepts(s->trust, &signer->id) &&
           credential_verify(signer, record->ca, record->id, fly_clock_wall_ms(), &error) ==
               FLY_OK &&
           node_signed(signer->key, domain, (struct fly_bytes){told->state.data, told->state.len},
                       told->signature.data);
}

/* For a node that cannot sign. The copy of a signer whose credential has expired yields to any
 * other, because no key holder would learn it. */
static void follow(struct key_store *s, const Fly__V1__SignedTrust *told,
                   const struct trust *theirs)
{
    struct credential signer;

    if (told->state.len == s->encoded_size &&
        memcmp(told->state.data, s->encoded, s->encoded_size) == 0) {
        return;
    }
    if (!is_believed(s, s->relayed, &signer) || trust_supersedes(theirs, s->trust, &signer.id)) {
        trust_copy(s->draft, theirs);
        key_store_set_relayed(s, told);
    }
}

static enum fly_status merge_state(struct key_store *s, const Fly__V1__SignedTrust *told,
                                   struct fly_error *error)
{
    struct trust *theirs = malloc(sizeof *theirs);
    enum fly_status status = FLY_OK;

    FLY_CHECK(theirs != NULL);
    if (!trust_decode((struct fly_bytes){told->state.data, told->state.len}, theirs)) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "the trust state is invalid, or comes from a newer version");
    } else if (s->book == NULL) {
        follow(s, told, theirs);
    } else if (!trust_merge(s->draft, theirs)) {
        status = fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                               "the trust state would list more than %d nodes", TRUST_NODES_MAX);
    }
    packed_free(theirs, offsetof(struct trust, nodes));
    return status;
}

static enum fly_status take_ca(struct key_store *s, const Fly__V1__KeySecrets *secrets,
                               struct fly_error *error)
{
    struct identity *id = &s->identity;
    struct identity_ca ca;
    enum fly_status status = FLY_OK;

    if (id->has_ca || secrets->ca_key.len != crypto_sign_SEEDBYTES) {
        return FLY_OK;
    }
    authority_keys_from_seed(secrets->ca_key.data, &ca.keys);
    if (fly_copy_string(ca.tls_key, sizeof ca.tls_key, secrets->tls_ca_key) &&
        identity_ca_matches(&id->record, id->tls.ca, &ca)) {
        status = identity_save_ca(id, &ca, error);
    }
    sodium_memzero(&ca, sizeof ca);
    return status;
}

enum fly_status key_store_learn(struct key_store *s, uint32_t roles,
                                const Fly__V1__KeySyncBody *body, struct fly_error *error)
{
    const Fly__V1__KeySecrets *secrets = between_holders(s, roles) ? body->secrets : NULL;
    enum fly_status status = FLY_OK;
    struct credential signer;

    (void)key_store_draft(s);
    if (is_believed(s, body->trust, &signer)) {
        status = merge_state(s, body->trust, error);
    }
    if (status == FLY_OK && secrets != NULL) {
        key_store_add_seeds(s, secrets->token_keys, secrets->n_token_keys);
    }
    if (status == FLY_OK) {
        status = key_store_commit(s, error);
    }
    if (status == FLY_OK && secrets != NULL) {
        status = take_ca(s, secrets, error);
    }
    if (status == FLY_OK && secrets != NULL) {
        status = admission_book_merge(s->book, secrets->join_tokens, fly_clock_wall_ms(), error);
    }
    return status;
}
