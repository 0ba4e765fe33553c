/* transport_tls_ca - implements tls_ca.h with OpenSSL. */
#include "proto/rpc/tls_ca.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <string.h>

static X509 *read_next(BIO *text)
{
    /* The empty passphrase keeps OpenSSL from asking at the terminal. */
    static char passphrase[] = "";

    return text != NULL ? PEM_read_bio_X509(text, NULL, NULL, passphrase) : NULL;
}

static X509 *read_first(const char *pem)
{
    BIO *text = BIO_new_mem_buf(pem, -1);
    X509 *first = read_next(text);

    (void)BIO_free(text);
    return first;
}

/* False leaves `out` unchanged. */
static bool write_pem(const X509 *certificate, char out[static TLS_CA_TEXT_SIZE])
{
    BIO *text = BIO_new(BIO_s_mem());
    const bool fits = text != NULL && PEM_write_bio_X509(text, certificate) == 1 &&
                      BIO_ctrl_pending(text) < TLS_CA_TEXT_SIZE;
    const int size = fits ? BIO_read(text, out, TLS_CA_TEXT_SIZE - 1) : 0;

    if (size > 0) {
        out[size] = '\0';
    }
    (void)BIO_free(text);
    return size > 0;
}

bool tls_ca_find(const char *text, const uint8_t hash[static TLS_CA_HASH_SIZE],
                 char out[static TLS_CA_TEXT_SIZE])
{
    BIO *certificates = BIO_new_mem_buf(text, -1);
    bool found = false;

    for (X509 *next; !found && (next = read_next(certificates)) != NULL;) {
        uint8_t digest[EVP_MAX_MD_SIZE];
        found = X509_digest(next, EVP_sha256(), digest, NULL) == 1 &&
                memcmp(digest, hash, TLS_CA_HASH_SIZE) == 0 && write_pem(next, out);
        X509_free(next);
    }
    (void)BIO_free(certificates);
    ERR_clear_error();
    return found;
}

static bool is_same_ca(const X509 *known, X509 *other)
{
    EVP_PKEY *key = X509_get0_pubkey(known);
    const EVP_PKEY *other_key = X509_get0_pubkey(other);

    return key != NULL && other_key != NULL && EVP_PKEY_eq(key, other_key) == 1 &&
           X509_NAME_cmp(X509_get_subject_name(known), X509_get_subject_name(other)) == 0 &&
           X509_verify(other, key) == 1;
}

static bool lasts_longer(const X509 *a, const X509 *b)
{
    const int end = ASN1_TIME_compare(X509_get0_notAfter(a), X509_get0_notAfter(b));

    return end != 0 ? end == 1
                    : ASN1_TIME_compare(X509_get0_notBefore(a), X509_get0_notBefore(b)) == -1;
}

bool tls_ca_update(char known[static TLS_CA_TEXT_SIZE], const char *offered)
{
    BIO *certificates = BIO_new_mem_buf(offered, -1);
    X509 *best = read_first(known);
    bool changed = false;

    for (X509 *next; best != NULL && (next = read_next(certificates)) != NULL;) {
        if (is_same_ca(best, next) && lasts_longer(next, best) && write_pem(next, known)) {
            X509_free(best);
            best = next;
            changed = true;
        } else {
            X509_free(next);
        }
    }
    X509_free(best);
    (void)BIO_free(certificates);
    ERR_clear_error();
    return changed;
}

bool tls_ca_is_same(const char *a, const char *b)
{
    X509 *first = read_first(a);
    X509 *second = read_first(b);
    const bool same = first != NULL && second != NULL && is_same_ca(first, second);

    X509_free(first);
    X509_free(second);
    ERR_clear_error();
    return same;
}
