#include "node/statedir/identity_keys.h"

#include <sodium.h>
#include <string.h>

#include "node/statedir/identity_parts.h"

static enum fly_status write_text(const struct identity *id, const char *name, const char *text,
                                  struct fly_error *error)
{
    return folder_write(&id->folder, name, text, strlen(text), error);
}

enum fly_status identity_save_group(struct identity *identity, const struct seal_ring *group,
                                    struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];

    (void)gossip_key_encode(group, text);
    const enum fly_status status = write_text(identity, KEYFILE_GOSSIP, text, error);
    sodium_memzero(text, sizeof text);
    if (status == FLY_OK) {
        identity->group = *group;
    }
    return status;
}

/* cluster.json and issuer.key must agree but cannot be replaced together, so the new key first goes
 * into a third file, which readers fall back on. */
enum fly_status identity_save_issuer(struct identity *identity, const struct token_public_key *key,
                                     const struct token_secret_key *secret, struct fly_error *error)
{
    struct cluster_record record = identity->record;
    char record_text[CLUSTER_FILE_MAX];
    char key_text[CLUSTER_FILE_MAX];
    enum fly_status status = FLY_OK;

    record.issuer = *key;
    (void)cluster_record_encode(&record, record_text);
    if (secret != NULL) {
        (void)issuer_key_encode(secret, key_text);
        status = write_text(identity, CLUSTER_NEXT_ISSUER_FILE, key_text, error);
    } else {
        status = folder_remove(&identity->folder, CLUSTER_ISSUER_FILE, error);
    }
    if (status == FLY_OK) {
        status = write_text(identity, CLUSTER_RECORD_FILE, record_text, error);
    }
    if (status == FLY_OK && secret != NULL) {
        status = write_text(identity, CLUSTER_ISSUER_FILE, key_text, error);
    }
    if (status == FLY_OK) {
        status = folder_remove(&identity->folder, CLUSTER_NEXT_ISSUER_FILE, error);
    }
    if (status == FLY_OK) {
        identity->record.issuer = *key;
        identity->has_issuer = secret != NULL;
    }
    sodium_memzero(key_text, sizeof key_text);
    return status;
}

bool identity_ca_matches(const struct cluster_record *record, const char *tls_ca,
                         const struct identity_ca *ca)
{
    struct x509_spki spki;
    struct fly_error error;

    return memcmp(ca->keys.public_key, record->ca, sizeof record->ca) == 0 &&
           x509_key_spki(ca->tls_key, &spki, &error) == FLY_OK &&
           x509_verify(tls_ca, tls_ca, &spki, true, X509_ANY_TIME, &error) == FLY_OK;
}

enum fly_status identity_save_ca(struct identity *identity, const struct identity_ca *ca,
                                 struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];

    (void)authority_key_encode(KEYFILE_KIND_CA, &ca->keys, text);
    enum fly_status status = write_text(identity, KEYFILE_CA, text, error);
    sodium_memzero(text, sizeof text);
    if (status == FLY_OK) {
        status = write_text(identity, IDENTITY_TLS_CA_KEY, ca->tls_key, error);
    }
    if (status == FLY_OK) {
        identity->ca = *ca;
        identity->has_ca = true;
    }
    return status;
}

enum fly_status identity_make_admission_keys(struct identity *identity, struct fly_error *error)
{
    uint8_t seed[crypto_sign_SEEDBYTES];

    randombytes_buf(seed, sizeof seed);
    authority_keys_from_seed(seed, &identity->admission.keys);
    sodium_memzero(seed, sizeof seed);
    return x509_key_make(identity->admission.tls.key, error);
}

/* The credential goes last: without its role, the other files are ignored. */
enum fly_status identity_save_promotion(struct identity *identity, struct fly_error *error)
{
    const struct identity_admission *a = &identity->admission;
    const struct identity_files files = {.identity = identity,
                                         .present = FILE_RECORD | FILES_MEMBER | FILES_ADMISSION};
    char text[CLUSTER_FILE_MAX];
    enum fly_status status = identity_check(&files, error);

    if (status == FLY_OK) {
        (void)authority_key_encode(KEYFILE_KIND_ADMISSION, &a->keys, text);
        status = write_text(identity, KEYFILE_ADMISSION_KEY, text, error);
    }
    if (status == FLY_OK) {
        status = write_text(identity, IDENTITY_TLS_ISSUER_KEY, a->tls.key, error);
    }
    if (status == FLY_OK) {
        status = identity_write_admission(identity, error);
    }
    sodium_memzero(text, sizeof text);
    return status == FLY_OK ? identity_write_credential(identity, error) : status;
}
