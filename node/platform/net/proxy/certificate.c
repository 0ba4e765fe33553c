#include "node/platform/net/proxy/certificate.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sodium.h>
#include <string.h>
#include <time.h>

#include "proto/base/check.h"
#include "proto/base/text.h"

enum { CHAIN_MAX = 8, INPUT_MAX = 64 << 10, SECURITY_LEVEL = 2 };

struct parsed {
    X509 *chain[CHAIN_MAX + 1];
    size_t count;
    EVP_PKEY *key;
};

/* Without a callback, OpenSSL would ask for a password on the terminal. */
static int no_password(char *out, int size, int writes, void *user)
{
    (void)writes;
    (void)user;
    memset(out, 0, (size_t)size);
    return -1;
}

static const char *parse(const char *chain, const char *key, struct parsed *p)
{
    if (strlen(chain) > INPUT_MAX || strlen(key) > INPUT_MAX) {
        return "a certificate chain and its key are limited to 16 KB";
    }
    BIO *in = BIO_new_mem_buf(chain, -1);
    FLY_CHECK(in != NULL);
    while (p->count <= CHAIN_MAX &&
           (p->chain[p->count] = PEM_read_bio_X509(in, NULL, no_password, NULL)) != NULL) {
        p->count++;
    }
    const bool at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
    BIO_free(in);
    in = BIO_new_mem_buf(key, -1);
    FLY_CHECK(in != NULL);
    p->key = PEM_read_bio_PrivateKey(in, NULL, no_password, NULL);
    BIO_free(in);
    if (p->count > CHAIN_MAX) {
        return "a chain is limited to 8 certificates";
    }
    if (!at_end || p->count == 0) {
        return at_end ? "no certificate in PEM format was found" : "a certificate is damaged";
    }
    if (p->key == NULL) {
        return strstr(key, "ENCRYPTED") != NULL
                   ? "the private key is encrypted: decrypt it with `openssl pkey`"
                   : "no private key in PEM format was found";
    }
    return NULL;
}

/* HAProxy loads it with the same calls. */
static bool loads(const struct parsed *p)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());

    FLY_CHECK(context != NULL);
    if (SSL_CTX_get_security_level(context) < SECURITY_LEVEL) {
        SSL_CTX_set_security_level(context, SECURITY_LEVEL);
    }
    bool loaded = SSL_CTX_use_certificate(context, p->chain[0]) == 1 &&
                  SSL_CTX_use_PrivateKey(context, p->key) == 1;
    for (size_t i = 1; loaded && i < p->count; i++) {
        loaded = SSL_CTX_add1_chain_cert(context, p->chain[i]) == 1;
    }
    SSL_CTX_free(context);
    return loaded;
}

static const char *verify(const struct parsed *p)
{
    if (X509_check_private_key(p->chain[0], p->key) != 1) {
        return "the private key does not belong to the first certificate of the chain";
    }
    if (!EVP_PKEY_is_a(p->key, "RSA") && !EVP_PKEY_is_a(p->key, "EC")) {
        return "browsers accept only RSA and ECDSA keys";
    }
    for (size_t i = 1; i < p->count; i++) {
        if (X509_check_issued(p->chain[i], p->chain[i - 1]) != X509_V_OK) {
            return "each certificate of the chain must be followed by its issuer";
        }
    }
    if ((X509_get_extended_key_usage(p->chain[0]) & XKU_SSL_SERVER) == 0) {
        return "the certificate is not for TLS servers";
    }
    return loads(p)
               ? NULL
               : "a key or signature is too weak: use RSA with 2048 bits or ECDSA, and SHA-256";
}

static bool time_ms(const ASN1_TIME *time, int64_t *out)
{
    struct tm parts;

    if (ASN1_TIME_to_tm(time, &parts) != 1) {
        return false;
    }
    *out = (int64_t)timegm(&parts) * 1000;
    return true;
}

static void issuer_part(const X509 *leaf, int part, char *out, size_t max)
{
    const X509_NAME *name = X509_get_issuer_name(leaf);
    const int at = X509_NAME_get_index_by_NID(name, part, -1);
    unsigned char *text = NULL;

    if (at >= 0 &&
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at))) >= 0) {
        fly_text_copy((const char *)text, out, max, FLY_TEXT_LINE);
    }
    OPENSSL_free(text);
}

static const char *describe(const X509 *leaf, struct certificate *out)
{
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned size = 0;

    out->facts = (Fly__V1__DomainCertificate)FLY__V1__DOMAIN_CERTIFICATE__INIT;
    out->facts.issuer = out->issuer;
    out->facts.fingerprint = out->fingerprint;
    out->issuer[0] = '\0';
    issuer_part(leaf, NID_commonName, out->issuer, sizeof out->issuer);
    issuer_part(leaf, NID_organizationName, out->issuer, sizeof out->issuer); /* if it has one */
    if (X509_digest(leaf, EVP_sha256(), digest, &size) != 1 ||
        !time_ms(X509_get0_notBefore(leaf), &out->facts.not_before_ms) ||
        !time_ms(X509_get0_notAfter(leaf), &out->facts.not_after_ms)) {
        return "a certificate is damaged";
    }
    (void)sodium_bin2hex(out->fingerprint, sizeof out->fingerprint, digest, size);
    return NULL;
}

/* A chain ends with its first certificate to expire. The last of three or more may be a
 * cross-signed root, which clients do not need. */
static const char *limit_by_issuers(const struct parsed *p, struct certificate *out)
{
    const size_t needed = p->count > 2 ? p->count - 1 : p->count;

    for (size_t i = 1; i < needed; i++) {
        int64_t end_ms = 0;
        if (!time_ms(X509_get0_notAfter(p->chain[i]), &end_ms)) {
            return "a certificate is damaged";
        }
        if (end_ms < out->facts.not_after_ms) {
            out->facts.not_after_ms = end_ms;
        }
    }
    return NULL;
}

static const char *encode(const struct parsed *p, struct certificate *out)
{
    BIO *text = BIO_new(BIO_s_secmem());
    bool written = text != NULL;

    for (size_t i = 0; written && i < p->count; i++) {
        written = PEM_write_bio_X509(text, p->chain[i]) == 1;
    }
    written = written && PEM_write_bio_PrivateKey(text, p->key, NULL, NULL, 0, NULL, NULL) == 1;
    const int size = written ? BIO_read(text, out->pem, sizeof out->pem) : 0;
    BIO_free(text);
    if (size <= 0 || size == (int)sizeof out->pem) {
        return "a certificate chain and its key are limited to 16 KB";
    }
    out->pem[size] = '\0';
    return NULL;
}

enum fly_status certificate_read(const char *chain, const char *key, const char *name,
                                 struct certificate *out, struct fly_error *error)
{
    /* Browsers ignore the common name. */
    const unsigned strict =
        X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
    struct parsed p = {.count = 0};

    ERR_clear_error();
    const char *problem = parse(chain, key, &p);
    problem = problem != NULL ? problem : verify(&p);
    problem = problem != NULL ? problem : describe(p.chain[0], out);
    problem = problem != NULL ? problem : limit_by_issuers(&p, out);
    problem = problem != NULL ? problem : encode(&p, out);
    const bool covers =
        problem == NULL &&
        X509_check_host(p.chain[0], name, 0,
                        strict | (domain_is_wildcard(name) ? X509_CHECK_FLAG_NO_WILDCARDS : 0),
                        NULL) == 1;
    for (size_t i = 0; i < p.count; i++) {
        X509_free(p.chain[i]);
    }
    EVP_PKEY_free(p.key);
    ERR_clear_error();
    if (problem != NULL) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s", problem);
    }
    return covers
               ? FLY_OK
               : fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "the certificate's subject alternative names do not cover %s", name);
}

enum fly_status certificate_check_time(const struct certificate *c, int64_t wall_ms,
                                       int64_t skew_ms, struct fly_error *error)
{
    const bool expired = c->facts.not_after_ms <= wall_ms;
    const time_t limit = (expired ? c->facts.not_after_ms : c->facts.not_before_ms) / 1000;
    struct tm parts;
    char text[32] = "";

    if (!expired && c->facts.not_before_ms - wall_ms <= skew_ms) {
        return FLY_OK;
    }
    if (gmtime_r(&limit, &parts) != NULL) {
        (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &parts);
    }
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "the certificate %s %s",
                         expired ? "or its issuer expired on" : "is not valid before", text);
}
