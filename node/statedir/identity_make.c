/*
 * identity_make - the writing half of identity.h: founding and joining.
 */
#include <string.h>

#include <sodium.h>

#include "node/statedir/identity_parts.h"
#include "node/statedir/renewal.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/base/time.h"
#include "proto/base/timeline.h"

enum { SEED_SIZE = 32, TAG_MAX = 0xffffff, GROUP_KEY_ID = 1 };

static const char dev_name[] = "dev";

/* --- writing one file --- */

static enum fly_status write_text(const struct identity *id, const char *name, const char *text,
                                  struct fly_error *error)
{
    return folder_write(&id->folder, name, text, strlen(text), error);
}

static enum fly_status write_record(const struct identity *id, struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];

    (void)cluster_record_encode(&id->record, text);
    return write_text(id, CLUSTER_RECORD_FILE, text, error);
}

static enum fly_status write_settings(const struct identity *id, struct fly_error *error)
{
    char text[SETTINGS_FILE_MAX];

    (void)settings_encode(&id->settings, text);
    return write_text(id, SETTINGS_FILE, text, error);
}

static enum fly_status write_group(const struct identity *id, struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];

    (void)gossip_key_encode(&id->group, text);
    enum fly_status status = write_text(id, KEYFILE_GOSSIP, text, error);
    sodium_memzero(text, sizeof text);
    return status;
}

enum fly_status identity_write_admission(const struct identity *id, struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];

    (void)admission_file_encode(&id->admission.record, text);
    enum fly_status status = write_text(id, KEYFILE_ADMISSION, text, error);
    if (status == FLY_OK) {
        status = write_text(id, IDENTITY_TLS_ISSUER, id->admission.tls.certificate, error);
    }
    return status;
}

enum fly_status identity_write_credential(const struct identity *identity, struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];
    enum fly_status status = write_text(identity, IDENTITY_TLS_CA, identity->tls.ca, error);

    if (status == FLY_OK) {
        status = write_text(identity, IDENTITY_TLS_CERTIFICATE, identity->tls.certificate, error);
    }
    if (status == FLY_OK) {
        (void)credential_file_encode(&identity->credential, text);
        status = write_text(identity, KEYFILE_CREDENTIAL, text, error);
    }
    return status;
}

/* --- keys that are not there yet --- */

static enum fly_status make_node_key(struct identity *id, struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];

    randombytes_buf(id->node.bytes, sizeof id->node.bytes);
    node_keys_from_seed(&id->node, &id->keys);
    (void)node_key_encode(&id->node, text);
    enum fly_status status = write_text(id, CLUSTER_NODE_FILE, text, error);
    sodium_memzero(text, sizeof text);
    return status;
}

static enum fly_status make_issuer(struct identity_files *files, struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];
    uint8_t seed[TOKEN_SEED_SIZE];

    randombytes_buf(seed, sizeof seed);
    token_secret_key_from_seed(seed, &files->issuer);
    (void)issuer_key_encode(&files->issuer, text);
    enum fly_status status = write_text(files->identity, CLUSTER_ISSUER_FILE, text, error);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(text, sizeof text);
    return status;
}

static enum fly_status make_authority(const struct identity *id, enum keyfile_kind kind,
                                      const char *name, struct authority_keys *out,
                                      struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];
    uint8_t seed[SEED_SIZE];

    randombytes_buf(seed, sizeof seed);
    authority_keys_from_seed(seed, out);
    (void)authority_key_encode(kind, out, text);
    enum fly_status status = write_text(id, name, text, error);
    sodium_memzero(seed, sizeof seed);
    sodium_memzero(text, sizeof text);
    return status;
}

static enum fly_status make_tls_key(const struct identity *id, const char *name,
                                    char out[static X509_KEY_TEXT_SIZE], struct fly_error *error)
{
    enum fly_status status = x509_key_make(out, error);

    return status == FLY_OK ? write_text(id, name, out, error) : status;
}

/* Keys of every node, and with `admits` of one that admits; those that are there stay. */
static enum fly_status make_keys(struct identity_files *files, bool admits, struct fly_error *error)
{
    struct identity *id = files->identity;
    uint32_t lacks = ~files->present;
    enum fly_status status = FLY_OK;

    if ((lacks & FILE_NODE) != 0) {
        status = make_node_key(id, error);
    }
    if (status == FLY_OK && (lacks & FILE_TLS_KEY) != 0) {
        status = make_tls_key(id, IDENTITY_TLS_KEY, id->tls.key, error);
    }
    if (status == FLY_OK && admits && (lacks & FILE_ADMISSION_KEY) != 0) {
        status = make_authority(id, KEYFILE_KIND_ADMISSION, KEYFILE_ADMISSION_KEY,
                                &id->admission.keys, error);
    }
    if (status == FLY_OK && admits && (lacks & FILE_TLS_ISSUER_KEY) != 0) {
        status = make_tls_key(id, IDENTITY_TLS_ISSUER_KEY, id->admission.tls.key, error);
    }
    return status;
}

/* Keys that only a founder has. */
static enum fly_status make_founder_keys(struct identity_files *files, struct fly_error *error)
{
    struct identity *id = files->identity;
    uint32_t lacks = ~files->present;
    enum fly_status status = FLY_OK;

    /* a folder of a time before CAs has a record, and its issuer key may be elsewhere */
    if ((lacks & FILE_ISSUER) != 0 && (lacks & FILE_RECORD) != 0) {
        status = make_issuer(files, error);
        id->has_issuer = true;
    }
    if (status == FLY_OK && (lacks & FILE_CA) != 0) {
        status = make_authority(id, KEYFILE_KIND_CA, KEYFILE_CA, &id->ca.keys, error);
    }
    if (status == FLY_OK && (lacks & FILE_TLS_CA_KEY) != 0) {
        status = make_tls_key(id, IDENTITY_TLS_CA_KEY, id->ca.tls_key, error);
    }
    return status;
}

/* --- founding --- */

static void name_cluster(struct identity_files *files, int64_t now_ms)
{
    struct cluster_record *record = &files->identity->record;
    uint8_t random[CLUSTER_ID_BYTES];

    randombytes_buf(random, sizeof random);
    fly_hex_encode(random, sizeof random, record->id);
    record->issuer = token_public_key_of(&files->issuer);
    record->root_tag = 1 + randombytes_uniform(TAG_MAX);
    record->created_ms = now_ms;
}

enum fly_status identity_renew(struct identity *identity, int64_t now_ms, struct fly_error *error)
{
    struct identity_grant grant = {.roles = identity->credential.roles,
                                   .slice_tag = identity->credential.slice_tag,
                                   .held_until_ms = identity->credential.expires_ms};
    struct credential made;
    enum fly_status status = x509_key_spki(identity->tls.key, &grant.tls, error);

    memcpy(grant.key, identity->keys.public_key, sizeof grant.key);
    memcpy(grant.name, identity->credential.name, sizeof grant.name);
    memcpy(grant.address, identity->settings.advertise, sizeof grant.address);
    if (status == FLY_OK && identity->has_ca) {
        status = identity_admit_self(identity, now_ms, error);
        status = status == FLY_OK ? identity_write_admission(identity, error) : status;
    }
    if (status == FLY_OK) {
        status = identity_grant(identity, &grant, now_ms, &made, identity->tls.certificate, error);
    }
    if (status == FLY_OK) {
        identity->credential = made;
        status = identity_write_credential(identity, error);
    }
    return status;
}

/* A key holder signs for itself; other nodes must ask one. */
enum fly_status identity_keep_fresh(struct identity *id, int64_t now_ms, struct fly_error *error)
{
    const struct credential *c = &id->credential;
    const bool misdated =
        timeline_is_ahead(c->issued_ms, now_ms) && now_ms >= id->record.created_ms;
    const bool due = misdated ||
                     now_ms > c->expires_ms - IDENTITY_CREDENTIAL_YEARS * IDENTITY_YEAR_MS / 2 ||
                     renewal_is_due(c, x509_period_of(id->tls.ca, id->tls.certificate), now_ms);
    char when[FLY_TIME_TEXT_SIZE];
    char roles[NODE_ROLES_TEXT_SIZE];

    if (due && id->has_admission && (id->has_ca || now_ms < id->admission.record.expires_ms)) {
        const enum fly_status status = identity_renew(id, now_ms, error);
        if (status == FLY_OK) {
            fly_time_format(c->expires_ms, when);
            fly_log_info("node.credential_renewed", F_STR("until", when));
        }
        return status;
    }
    if (now_ms < c->expires_ms) {
        return FLY_OK;
    }
    fly_time_format(c->expires_ms, when);
    if (id->has_admission) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "%s/%s: expired at %s; put " KEYFILE_CA " and " IDENTITY_TLS_CA_KEY
                             " back into this directory, so that the node can renew it",
                             id->folder.dir, KEYFILE_ADMISSION, when);
    }
    node_roles_format(c->roles, ',', roles);
    return fly_error_set(
        error, FLY_FAILED_PRECONDITION,
        "%s/%s: expired at %s; get a join token (`flyrpc cluster join-token create "
        "--roles %s`) and run `flynode join --state %s TOKEN`: data is kept",
        id->folder.dir, KEYFILE_CREDENTIAL, when, roles, id->folder.dir);
}

static enum fly_status make_member(struct identity *id, int64_t now_ms, struct fly_error *error)
{
    enum fly_status status = FLY_OK;

    id->group = (struct seal_ring){.count = 1, .ids = {GROUP_KEY_ID}};
    randombytes_buf(id->group.keys[0], SEAL_KEY_SIZE);
    status = write_group(id, error);
    if (id->settings.name[0] == '\0') {
        (void)fly_copy_string(id->settings.name, sizeof id->settings.name, dev_name);
    }
    if (status == FLY_OK) {
        status = write_settings(id, error);
    }
    (void)fly_copy_string(id->credential.name, sizeof id->credential.name, id->settings.name);
    id->credential.roles = NODE_ROLE_ALL;
    id->credential.slice_tag = id->record.root_tag;
    return status == FLY_OK ? identity_renew(id, now_ms, error) : status;
}

enum fly_status identity_make(struct identity_files *files, int64_t now_ms, struct fly_error *error)
{
    struct identity *id = files->identity;
    enum fly_status status = make_keys(files, true, error);

    if (status == FLY_OK) {
        status = make_founder_keys(files, error);
    }
    if (status != FLY_OK) {
        return status;
    }
    if ((files->present & FILE_RECORD) == 0) {
        name_cluster(files, now_ms);
    }
    id->has_issuer = id->has_issuer || (files->present & FILE_ISSUER) != 0;
    id->has_admission = true;
    id->has_ca = true;
    memcpy(id->record.ca, id->ca.keys.public_key, sizeof id->record.ca);
    status = id->record.has_ca ? FLY_OK : identity_make_tls_ca(id, now_ms, error);
    id->record.has_ca = true;
    if (status == FLY_OK) {
        status = make_member(id, now_ms, error);
    }
    return status == FLY_OK ? write_record(id, error) : status;
}

/* Opens a folder that must have no identity yet. */
static enum fly_status open_new(const char *dir, struct identity_files *files,
                                struct fly_error *error)
{
    struct identity *id = files->identity;

    memset(id, 0, sizeof *id);
    id->folder.fd = -1;
    id->folder.lock_fd = -1;
    if (sodium_init() < 0) {
        return fly_error_set(error, FLY_INTERNAL, "libsodium has no source of randomness");
    }
    enum fly_status status = folder_make(dir, &id->folder, error);
    if (status == FLY_OK &&
        (folder_has(&id->folder, CLUSTER_RECORD_FILE) || folder_has(&id->folder, "slices"))) {
        status = fly_error_set(
            error, FLY_ALREADY_EXISTS,
            "%s: this directory already belongs to a cluster; use another directory", dir);
    }
    return status == FLY_OK ? identity_load(files, error) : status;
}

enum fly_status identity_found(const char *dir, const struct node_settings *settings,
                               int64_t now_ms, struct identity *out, struct fly_error *error)
{
    return identity_found_as(dir, settings, NULL, now_ms, out, error);
}

enum fly_status identity_found_as(const char *dir, const struct node_settings *settings,
                                  const struct cluster_record *record, int64_t now_ms,
                                  struct identity *out, struct fly_error *error)
{
    struct identity_files files = {.identity = out};
    enum fly_status status = open_new(dir, &files, error);

    if (status == FLY_OK && record != NULL) {
        out->record = *record;
        files.present |= FILE_RECORD;
    }
    if (status == FLY_OK) {
        out->settings = *settings;
        if (out->settings.name[0] == '\0') {
            settings_default_name(out->settings.name);
        }
        out->created = true;
        status = identity_make(&files, now_ms, error);
    }
    sodium_memzero(&files, sizeof files);
    if (status != FLY_OK) {
        identity_close(out);
    }
    return status;
}

/* --- joining --- */

enum fly_status identity_join_begin(const char *dir, bool admits, struct identity *out,
                                    struct fly_error *error)
{
    struct identity_files files = {.identity = out};
    enum fly_status status = open_new(dir, &files, error);

    if (status == FLY_OK && (files.present & (FILE_ISSUER | FILE_CA | FILE_TLS_CA_KEY)) != 0) {
        status = fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "%s: contains keys from an interrupted `flynode init`; use another directory", dir);
    }
    if (status == FLY_OK) {
        status = make_keys(&files, admits, error);
    }
    sodium_memzero(&files, sizeof files);
    if (status != FLY_OK) {
        identity_close(out);
    }
    return status;
}

/* Of an interrupted join that asked for more. */
static enum fly_status drop_admission(const struct identity *id, struct fly_error *error)
{
    static const char *const names[] = {KEYFILE_ADMISSION_KEY, KEYFILE_ADMISSION,
                                        IDENTITY_TLS_ISSUER_KEY, IDENTITY_TLS_ISSUER};
    enum fly_status status = FLY_OK;

    for (size_t i = 0; i < FLY_ARRAY_COUNT(names) && status == FLY_OK; i++) {
        status = folder_remove(&id->folder, names[i], error);
    }
    return status;
}

enum fly_status identity_join_save(struct identity *identity, int64_t now_ms,
                                   struct fly_error *error)
{
    bool admits = (identity->credential.roles & NODE_ROLE_ADMIT) != 0;
    const struct identity_files files = {.identity = identity,
                                         .present = FILE_RECORD | FILES_MEMBER |
                                                    (admits ? FILES_ADMISSION : 0)};
    enum fly_status status = identity_check(&files, error);

    if (status == FLY_OK) {
        status = credential_verify(&identity->credential, identity->record.ca, identity->record.id,
                                   now_ms, error);
    }
    if (status == FLY_OK) {
        status =
            admits ? identity_write_admission(identity, error) : drop_admission(identity, error);
    }
    if (status == FLY_OK) {
        status = write_group(identity, error);
    }
    if (status == FLY_OK) {
        status = write_settings(identity, error);
    }
    if (status == FLY_OK) {
        status = identity_write_credential(identity, error);
    }
    return status == FLY_OK ? write_record(identity, error) : status;
}
