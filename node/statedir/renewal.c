#include "node/statedir/renewal.h"

#include <pthread.h>
#include <string.h>

#include <sodium.h>

#include "node/statedir/identity_parts.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

/* Held for a copy. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

void renewal_credential(const struct identity *identity, struct credential *out)
{
    FLY_CHECK(pthread_mutex_lock(&lock) == 0);
    *out = identity->credential;
    FLY_CHECK(pthread_mutex_unlock(&lock) == 0);
}

void renewal_tls_ca(const struct identity *identity, char out[static X509_CERT_TEXT_SIZE])
{
    FLY_CHECK(pthread_mutex_lock(&lock) == 0);
    memcpy(out, identity->renewed_ca[0] != '\0' ? identity->renewed_ca : identity->tls.ca,
           X509_CERT_TEXT_SIZE);
    FLY_CHECK(pthread_mutex_unlock(&lock) == 0);
}

int64_t renewal_earlier_ca_end_ms(const struct identity *identity, int64_t now_ms)
{
    char tls_ca[X509_CERT_TEXT_SIZE];

    renewal_tls_ca(identity, tls_ca);
    return identity_ca_earlier_end_ms(&identity->record, tls_ca, now_ms);
}

static void copy_admission(struct identity_admission *to, const struct identity_admission *from)
{
    to->record = from->record;
    memcpy(to->tls.certificate, from->tls.certificate, sizeof to->tls.certificate);
}

void renewal_refresh(const struct identity *identity, struct identity *copy)
{
    renewal_tls_ca(identity, copy->tls.ca);
    FLY_CHECK(pthread_mutex_lock(&lock) == 0);
    copy->credential = identity->credential;
    copy_admission(&copy->admission, &identity->admission);
    FLY_CHECK(pthread_mutex_unlock(&lock) == 0);
}

void renewal_take(struct identity *identity, const struct identity *renewed)
{
    const struct credential *c = &renewed->credential;
    struct credential *own = &identity->credential;

    FLY_CHECK(pthread_mutex_lock(&lock) == 0);
    own->admission = c->admission;
    own->issued_ms = c->issued_ms;
    own->expires_ms = c->expires_ms;
    memcpy(own->signature, c->signature, sizeof own->signature);
    copy_admission(&identity->admission, &renewed->admission);
    memcpy(identity->renewed_ca, renewed->tls.ca, sizeof identity->renewed_ca);
    FLY_CHECK(pthread_mutex_unlock(&lock) == 0);
}

enum fly_status renewal_save(struct identity *identity, struct fly_error *error)
{
    const struct identity_files files = {.identity = identity,
                                         .present = FILE_RECORD | FILES_MEMBER};
    enum fly_status status = identity_check(&files, error);

    return status == FLY_OK ? identity_write_credential(identity, error) : status;
}

static enum fly_status load(struct identity_files *files, int64_t now_ms, struct fly_error *error)
{
    const struct identity *id = files->identity;
    char until[FLY_TIME_TEXT_SIZE];
    enum fly_status status = identity_load(files, error);

    if (status == FLY_OK && ((files->present & FILE_RECORD) == 0 || !id->record.has_ca)) {
        status =
            fly_error_set(error, FLY_ALREADY_EXISTS,
                          "%s: this directory already belongs to a cluster; use another directory",
                          id->folder.dir);
    }
    if (status == FLY_OK) {
        status = identity_check(files, error);
    }
    if (status == FLY_OK && now_ms < id->credential.expires_ms) {
        fly_time_format(id->credential.expires_ms, until);
        status = fly_error_set(error, FLY_ALREADY_EXISTS,
                               "%s: this directory already belongs to a cluster, as node %s until "
                               "%s; use another directory",
                               id->folder.dir, id->credential.name, until);
    }
    return status;
}

enum fly_status renewal_begin(const char *dir, int64_t now_ms, struct identity *out,
                              struct fly_error *error)
{
    struct identity_files files = {.identity = out};

    memset(out, 0, sizeof *out);
    out->folder.fd = -1;
    out->folder.lock_fd = -1;
    enum fly_status status = folder_open(dir, &out->folder, error);
    if (status == FLY_OK) {
        status = load(&files, now_ms, error);
    }
    sodium_memzero(&files, sizeof files);
    if (status != FLY_OK) {
        identity_close(out);
    }
    return status;
}
