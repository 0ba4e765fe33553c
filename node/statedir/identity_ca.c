/* identity_ca - the certificates of the TLS CA that a node keeps: the newest, then the founding
 * one. */
#include <stdio.h>
#include <string.h>

#include "node/statedir/identity.h"
#include "proto/rpc/tls_ca.h"

_Static_assert(2 * TLS_CA_TEXT_SIZE <= X509_CERT_TEXT_SIZE, "both certificates fit");

struct certificates {
    char founding[TLS_CA_TEXT_SIZE];
    char newest[TLS_CA_TEXT_SIZE]; /* empty: the founding certificate is the newest */
};

static bool choose(const struct cluster_record *record, const char *own, const char *offered,
                   struct certificates *out)
{
    if (!tls_ca_find(own, record->tls_ca_hash, out->founding) &&
        !tls_ca_find(offered, record->tls_ca_hash, out->founding)) {
        return false;
    }
    memcpy(out->newest, out->founding, sizeof out->newest);
    (void)tls_ca_update(out->newest, own);
    (void)tls_ca_update(out->newest, offered);
    if (strcmp(out->newest, out->founding) == 0) {
        out->newest[0] = '\0';
    }
    return true;
}

bool identity_ca_learn(struct identity *identity, const char *offered)
{
    struct certificates chosen = {.founding = ""};

    if (!choose(&identity->record, identity->tls.ca, offered, &chosen)) {
        return false;
    }
    (void)snprintf(identity->tls.ca, sizeof identity->tls.ca, "%s%s", chosen.newest,
                   chosen.founding);
    return true;
}

int64_t identity_ca_earlier_end_ms(const struct cluster_record *record, const char *tls_ca,
                                   int64_t now_ms)
{
    struct certificates chosen = {.founding = ""};

    if (!choose(record, tls_ca, "", &chosen) || chosen.newest[0] == '\0') {
        return 0;
    }
    int64_t end_ms = x509_period_of(chosen.founding, NULL).until_ms;
    while (end_ms <= now_ms) {
        end_ms += IDENTITY_TLS_CA_STEP_YEARS * IDENTITY_YEAR_MS;
    }
    return end_ms < x509_period_of(chosen.newest, NULL).until_ms ? end_ms : 0;
}

void identity_ca_offer(const struct cluster_record *record, const char *tls_ca,
                       char out[static X509_CERT_TEXT_SIZE])
{
    struct certificates chosen = {.founding = ""};

    if (choose(record, tls_ca, "", &chosen)) {
        (void)snprintf(out, X509_CERT_TEXT_SIZE, "%s%s", chosen.founding, chosen.newest);
    } else {
        (void)snprintf(out, X509_CERT_TEXT_SIZE, "%s", tls_ca);
    }
}
