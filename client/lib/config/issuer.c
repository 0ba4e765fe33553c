#include "client/lib/config/issuer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "fly/v1/edge.pb-c.h"
#include "proto/auth/token_mark.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/small_file.h"

enum { REGISTRY_BYTES_MAX = 4 << 20 }; /* as flynode's */

static enum fly_status read_file(const char *dir, const char *name, enum small_file_secret secret,
                                 char out[static CLUSTER_FILE_MAX], struct fly_error *error)
{
    char path[4096];

    if (snprintf(path, sizeof path, "%s/%s", dir, name) >= (int)sizeof path) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "the path of the state directory is too long");
    }
    return small_file_read(path, secret, out, CLUSTER_FILE_MAX, error);
}

static enum fly_status named(enum fly_status status, const char *dir, const char *name,
                             struct fly_error *error)
{
    return status != FLY_OK && error != NULL ? fly_error_wrap(error, "%s/%s", dir, name) : status;
}

static enum fly_status read_keys(const char *dir, const char *key_file, struct issuer *out,
                                 struct fly_error *error)
{
    char text[CLUSTER_FILE_MAX];
    enum fly_status status = read_file(dir, CLUSTER_RECORD_FILE, SMALL_FILE_PUBLIC, text, error);

    if (status == FLY_OK) {
        status = named(cluster_record_decode(text, strlen(text), &out->record, error), dir,
                       CLUSTER_RECORD_FILE, error);
    }
    if (status == FLY_OK) {
        status = read_file(dir, key_file, SMALL_FILE_OWNER, text, error);
    }
    if (status == FLY_OK) {
        status =
            named(issuer_key_decode(text, strlen(text), &out->key, error), dir, key_file, error);
    }
    if (status == FLY_OK) {
        struct token_public_key key = token_public_key_of(&out->key);
        if (memcmp(&key, &out->record.issuer, sizeof key) != 0) {
            status = fly_error_set(error, FLY_FAILED_PRECONDITION,
                                   "%s/%s: does not match the issuer in %s", dir, key_file,
                                   CLUSTER_RECORD_FILE);
        }
    }
    sodium_memzero(text, sizeof text);
    return status;
}

enum fly_status issuer_open(const char *dir, struct issuer *out, struct fly_error *error)
{
    /* the node may be in the middle of replacing the key, or finish that between two reads */
    static const char *const key_files[] = {CLUSTER_ISSUER_FILE, CLUSTER_NEXT_ISSUER_FILE,
                                            CLUSTER_ISSUER_FILE};
    enum fly_status status = FLY_NOT_FOUND;

    memset(out, 0, sizeof *out);
    if (sodium_init() < 0) {
        return fly_error_set(error, FLY_INTERNAL, "libsodium has no source of randomness");
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(key_files) && status != FLY_OK; i++) {
        status = read_keys(dir, key_files[i], out, error);
    }
    if (status != FLY_OK) {
        issuer_close(out);
    } else {
        char clock[sizeof out->registry];
        (void)snprintf(out->registry, sizeof out->registry, "%s/tokens", dir);
        (void)snprintf(clock, sizeof clock, "%s/clock", dir);
        out->marks_subject = access(clock, F_OK) == 0;
    }
    return status;
}

void issuer_close(struct issuer *issuer)
{
    sodium_memzero(issuer, sizeof *issuer);
}

/* NULL: the node has no token registry, or it cannot be read. */
static Fly__V1__TokensReply *read_registry(const struct issuer *issuer)
{
    size_t size = 0;
    uint8_t *bytes =
        fly_file_load(AT_FDCWD, issuer->registry, FILE_FOLLOW, REGISTRY_BYTES_MAX, &size);

    if (bytes == NULL) {
        return NULL;
    }
    Fly__V1__TokensReply *registry = fly__v1__tokens_reply__unpack(NULL, size, bytes);
    free(bytes);
    return registry;
}

static struct token_revocations known_revocations(const struct issuer *issuer, const char *subject)
{
    const struct token_key_id kid = token_key_id_of(&issuer->record.issuer);
    Fly__V1__TokensReply *registry = read_registry(issuer);
    struct token_revocations known = {.subject_ms = 0};

    if (registry == NULL) {
        return known;
    }
    for (size_t i = 0; i < registry->n_tokens; i++) {
        const Fly__V1__TokenNote *note = registry->tokens[i];
        if (note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_SUBJECT &&
            strcmp(note->value, subject) == 0) {
            known.subject_ms = note->revoked_at_ms;
        } else if (note->kind == FLY__V1__TOKEN_NOTE_KIND__TOKEN_NOTE_KEY &&
                   strcmp(note->value, kid.text) == 0) {
            known.key_ms = note->revoked_at_ms;
        }
    }
    fly__v1__tokens_reply__free_unpacked(registry, NULL);
    return known;
}

enum fly_status issuer_token(const struct issuer *issuer, const char *subject, uint32_t scopes,
                             int64_t ttl_ms, int64_t now_ms, char out[static TOKEN_TEXT_MAX + 1],
                             struct token_claims *claims, struct fly_error *error)
{
    struct token_claims made = {.issuer = "flylight", .scopes = scopes};
    uint8_t random[16];

    if (!fly_name_ok(subject)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "subject must be 1 to 63 characters from a-z, 0-9 and -");
    }
    if (scopes == 0 || (scopes & ~(uint32_t)TOKEN_SCOPE_ALL) != 0) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "a token needs at least one scope");
    }
    if (ttl_ms < 1000 || ttl_ms > ISSUER_TTL_MAX_MS) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "ttl must be from 1s to 365d");
    }
    (void)fly_copy_string(made.subject, sizeof made.subject, subject);
    randombytes_buf(random, sizeof random);
    fly_hex_encode(random, sizeof random, made.id);
    const struct token_revocations known = known_revocations(issuer, subject);
    if (issuer->marks_subject) {
        token_mark_put_subject(made.id, known.subject_ms);
    }
    token_mark_put(made.id, known);
    made.issued_ms = now_ms;
    made.not_before_ms = now_ms;
    made.expires_ms = now_ms + ttl_ms;
    if (claims != NULL) {
        *claims = made;
    }
    return token_claims_sign(&made, &issuer->key, issuer->record.id, out, error);
}
