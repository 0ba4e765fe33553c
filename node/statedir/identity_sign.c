/* identity_sign - what a key holder signs for other nodes, for itself and for the TLS CA. */
#include <sodium.h>
#include <string.h>

#include "node/statedir/identity_parts.h"
#include "node/statedir/renewal.h"
#include "proto/base/clock_watch.h"

#define CREDENTIAL_LIFE_MS (IDENTITY_CREDENTIAL_YEARS * IDENTITY_YEAR_MS)
#define ADMISSION_LIFE_MS (IDENTITY_ADMISSION_YEARS * IDENTITY_YEAR_MS)
#define TLS_CA_LIFE_MS (IDENTITY_TLS_CA_YEARS * IDENTITY_YEAR_MS)

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* --- for other nodes --- */

/* This clock may be behind, so a renewal takes away only what it gave while it was ahead. */
static int64_t credential_end_ms(int64_t held_until_ms, int64_t now_ms)
{
    const struct timeline timeline = clock_watch_timeline();

    return timeline_is_refuted(&timeline, held_until_ms - CREDENTIAL_LIFE_MS)
               ? now_ms + CREDENTIAL_LIFE_MS
               : later(now_ms + CREDENTIAL_LIFE_MS, held_until_ms);
}

enum fly_status identity_grant(const struct identity *identity, const struct identity_grant *grant,
                               int64_t now_ms, struct credential *out,
                               char certificate[static X509_CERT_TEXT_SIZE],
                               struct fly_error *error)
{
    const struct admission *a = &identity->admission.record;
    struct credential c = {
        .admission = *a, .roles = grant->roles, .slice_tag = grant->slice_tag, .issued_ms = now_ms};

    if (!identity->has_admission || now_ms >= a->expires_ms) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "this node %s admit other nodes",
                             identity->has_admission ? "may no longer" : "does not");
    }
    if ((grant->roles & ~a->roles) != 0) {
        return fly_error_set(error, FLY_PERMISSION_DENIED, "this node may not grant these roles");
    }
    c.expires_ms = earlier(credential_end_ms(grant->held_until_ms, now_ms), a->expires_ms);
    memcpy(c.key, grant->key, sizeof c.key);
    memcpy(c.name, grant->name, sizeof c.name);
    x509_spki_hash(&grant->tls, c.tls_hash);
    /* servers go on showing the certificate that they began with: it outlasts their credential */
    enum fly_status status =
        x509_node_make_at(&identity->admission.tls, &grant->tls, grant->name, grant->address,
                          X509_FROM_EPOCH, a->expires_ms, certificate, error);
    if (status == FLY_OK) {
        credential_sign(&identity->admission.keys, identity->record.id, &c);
        *out = c;
    }
    return status;
}

enum fly_status
identity_grant_admission(const struct identity *identity, const uint8_t key[static NODE_KEY_SIZE],
                         const struct x509_spki *tls_issuer, int64_t now_ms, struct admission *out,
                         char certificate[static X509_CERT_TEXT_SIZE], struct fly_error *error)
{
    struct x509_authority ca;
    struct admission a = {.roles = NODE_ROLE_ALL, .expires_ms = now_ms + ADMISSION_LIFE_MS};

    if (!identity->has_ca) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "only a node with %s and %s can grant the admit role", KEYFILE_CA,
                             IDENTITY_TLS_CA_KEY);
    }
    memcpy(ca.key, identity->ca.tls_key, sizeof ca.key);
    memcpy(ca.certificate, identity->tls.ca, sizeof ca.certificate);
    memcpy(a.key, key, sizeof a.key);
    enum fly_status status = x509_issuer_make(&ca, tls_issuer, identity->record.id, X509_FROM_EPOCH,
                                              a.expires_ms, certificate, error);
    sodium_memzero(&ca, sizeof ca);
    if (status == FLY_OK) {
        admission_sign(&identity->ca.keys, identity->record.id, &a);
        *out = a;
    }
    return status;
}

/* --- for this node and the CA --- */

static enum fly_status sign_tls_ca(const struct identity *id, int64_t expires_ms,
                                   char out[static X509_CERT_TEXT_SIZE], struct fly_error *error)
{
    struct x509_authority ca = {.certificate = ""};

    memcpy(ca.key, id->ca.tls_key, sizeof ca.key);
    enum fly_status status = x509_ca_make(&ca, id->record.id, X509_FROM_EPOCH, expires_ms, error);
    memcpy(out, ca.certificate, sizeof ca.certificate);
    sodium_memzero(&ca, sizeof ca);
    return status;
}

enum fly_status identity_make_tls_ca(struct identity *id, int64_t now_ms, struct fly_error *error)
{
    const enum fly_status status = sign_tls_ca(id, now_ms + TLS_CA_LIFE_MS, id->tls.ca, error);

    return status == FLY_OK ? x509_certificate_hash(id->tls.ca, id->record.tls_ca_hash, error)
                            : status;
}

/* The CA must outlast the issuer that it signs next. */
static enum fly_status renew_tls_ca(struct identity *id, int64_t now_ms, struct fly_error *error)
{
    const struct x509_period period = x509_period_of(id->tls.ca, NULL);
    char renewed[X509_CERT_TEXT_SIZE];

    if (period.until_ms > now_ms + ADMISSION_LIFE_MS && !renewal_is_postdated(period, now_ms)) {
        return FLY_OK;
    }
    int64_t until_ms = period.until_ms;
    while (until_ms <= now_ms + ADMISSION_LIFE_MS) {
        until_ms += IDENTITY_TLS_CA_STEP_YEARS * IDENTITY_YEAR_MS;
    }
    const enum fly_status status = sign_tls_ca(id, until_ms, renewed, error);
    if (status == FLY_OK) {
        (void)identity_ca_learn(id, renewed);
    }
    return status;
}

enum fly_status identity_admit_self(struct identity *id, int64_t now_ms, struct fly_error *error)
{
    const int64_t as_of_ms = later(now_ms, id->admission.record.expires_ms - ADMISSION_LIFE_MS);
    struct x509_spki issuer;
    enum fly_status status = renew_tls_ca(id, now_ms, error);

    if (status == FLY_OK) {
        status = x509_key_spki(id->admission.tls.key, &issuer, error);
    }
    if (status == FLY_OK) {
        status =
            identity_grant_admission(id, id->admission.keys.public_key, &issuer, as_of_ms,
                                     &id->admission.record, id->admission.tls.certificate, error);
    }
    return status;
}
