#include "client/command/database/server_care.h"

#include <openssl/pem.h>
#include <sodium.h>

#include "client/deploy/compose/stack.h"

enum { VALID_DAYS = 36500, MISMATCH_REMAINS = 3 };

static bool sign(X509 *certificate, EVP_PKEY *key, const char *name)
{
    X509_NAME *subject = X509_get_subject_name(certificate);

    return X509_set_version(certificate, X509_VERSION_3) == 1 &&
           ASN1_INTEGER_set_uint64(X509_get_serialNumber(certificate),
                                   (uint64_t)randombytes_random() + 1) == 1 &&
           X509_time_adj_ex(X509_getm_notBefore(certificate), -1, 0, NULL) != NULL &&
           X509_time_adj_ex(X509_getm_notAfter(certificate), VALID_DAYS, 0, NULL) != NULL &&
           X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const unsigned char *)name, -1,
                                      -1, 0) == 1 &&
           X509_set_issuer_name(certificate, subject) == 1 &&
           X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, EVP_sha256()) > 0;
}

/* A new key with its certificate; NULL: OpenSSL has failed. */
static const char *make_pem(const char *name)
{
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "EC", "P-256");
    X509 *certificate = X509_new();
    BIO *bio = BIO_new(BIO_s_mem());
    const char *pem = NULL;

    if (key != NULL && certificate != NULL && bio != NULL && sign(certificate, key, name) &&
        PEM_write_bio_PrivateKey(bio, key, NULL, NULL, 0, NULL, NULL) == 1 &&
        PEM_write_bio_X509(bio, certificate) == 1) {
        char *data = NULL;
        const long size = BIO_get_mem_data(bio, &data);
        pem = stack_format("%.*s", (int)size, data);
    }
    (void)BIO_free(bio);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return pem;
}

void server_care_offer_tls(const struct database *d)
{
    const struct deploy_target *t = &d->app;

    if (d->kind->tls_script == NULL || d->has_query) {
        return;
    }
    const bool can_ask =
        !database_is_stopped(t) && (deploy_claims(t->command).scopes & TOKEN_SCOPE_EXEC) != 0;
    const char *pem = can_ask ? make_pem(t->name) : NULL;
    if (pem == NULL || database_run_script(t, stack_format("pem='%s'\n%s", pem,
                                                           d->kind->tls_script)) != EXIT_DONE) {
        command_say(t->command,
                    "warning: %s may not offer TLS, which drivers such as Go's lib/pq demand: "
                    "repeat this command with the scope exec while the server runs, or append %s "
                    "to the URL",
                    t->name, d->kind->query);
    }
}

int server_care_repair_collations(const struct deploy_target *database,
                                  const struct database_kind *kind, bool is_running)
{
    const char *name = database->name;

    if (kind->collation_script == NULL) {
        return EXIT_DONE;
    }
    const int code =
        is_running ? database_run_script(database, kind->collation_script) : EXIT_ERROR;
    if (code == MISMATCH_REMAINS) {
        command_say(database->command,
                    "%s runs its new image, but may have a collation mismatch, so its indexes may "
                    "miss rows: fix the error above, and run `flyrpc databases update %s`",
                    name, name);
    } else if (code != EXIT_DONE) {
        command_say(database->command,
                    "%scannot ask %s whether its image sorts text differently: run `flyrpc "
                    "databases update %s` while the server runs, to compare the collation versions",
                    is_running ? "" : "warning: ", name, name);
    }
    return code == EXIT_DONE || !is_running ? EXIT_DONE : EXIT_ERROR;
}
