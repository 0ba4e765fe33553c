#include "node/cluster/keys/store.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/keys/packed.h"
#include "node/cluster/keys/store_parts.h"
#include "node/statedir/identity_keys.h"
#include "node/statedir/renewal.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

/* --- token keys --- */

static const struct token_secret_key *find_secret(const struct token_secret_key *secrets,
                                                  uint32_t count, const uint8_t *key)
{
    for (uint32_t i = 0; i < count; i++) {
        if (memcmp(token_public_key_of(&secrets[i]).bytes, key, TRUST_KEY_SIZE) == 0) {
            return &secrets[i];
        }
    }
    return NULL;
}

const struct token_secret_key *key_view_secret(const struct key_view *view,
                                               const struct token_public_key *key)
{
    return find_secret(view->secrets, view->secret_count, key->bytes);
}

bool key_store_has_secret(const struct key_store *s, const uint8_t key[static TRUST_KEY_SIZE])
{
    return find_secret(s->secrets, s->secret_count, key) != NULL;
}

static bool is_accepted(const struct key_store *s, const struct token_secret_key *secret)
{
    const struct trust_series *series = &s->draft->series[TRUST_TOKEN];
    const struct token_public_key key = token_public_key_of(secret);
    bool found = series->count == 0 && memcmp(&key, &s->identity.record.issuer, sizeof key) == 0;

    for (uint32_t i = 0; i < series->count && !found; i++) {
        found = memcmp(series->keys[i].bytes, key.bytes, sizeof key.bytes) == 0;
    }
    return found;
}

void key_store_add_secret(struct key_store *s, const struct token_secret_key *secret)
{
    if (s->secret_count < KEY_STORE_SECRETS_MAX && is_accepted(s, secret) &&
        !key_store_has_secret(s, token_public_key_of(secret).bytes)) {
        s->secrets[s->secret_count++] = *secret;
        /* the founding key alone is in issuer.key only */
        s->unsaved = s->unsaved || s->draft->series[TRUST_TOKEN].count > 0;
    }
}

void key_store_add_seeds(struct key_store *s, const ProtobufCBinaryData *seeds, size_t count)
{
    struct token_secret_key secret;

    for (size_t i = 0; i < count && i < KEY_STORE_SECRETS_MAX; i++) {
        if (seeds[i].len == TOKEN_SEED_SIZE) {
            token_secret_key_from_seed(seeds[i].data, &secret);
            key_store_add_secret(s, &secret);
        }
    }
    token_secret_key_wipe(&secret);
}

size_t key_store_seeds(struct key_store *s, ProtobufCBinaryData out[static KEY_STORE_SECRETS_MAX])
{
    for (uint32_t i = 0; i < s->secret_count; i++) {
        out[i] = (ProtobufCBinaryData){TOKEN_SEED_SIZE, s->secrets[i].bytes};
    }
    return s->secret_count;
}

/* Moves the secrets that the draft accepts to the front; returns their number. */
static uint32_t sort_secrets(struct key_store *s)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < s->secret_count; i++) {
        if (is_accepted(s, &s->secrets[i])) {
            struct token_secret_key other = s->secrets[kept];
            s->secrets[kept++] = s->secrets[i];
            s->secrets[i] = other;
            token_secret_key_wipe(&other);
        }
    }
    return kept;
}

/* --- the view --- */

static void view_token_keys(const struct key_store *s, struct key_view *v)
{
    const struct trust_series *series = &s->trust->series[TRUST_TOKEN];
    const struct trust_key *active = trust_active(s->trust, TRUST_TOKEN);

    v->issuers[0] = v->active_issuer = s->identity.record.issuer;
    v->issuer_count = active != NULL ? series->count : 1;
    for (uint32_t i = 0; i < series->count; i++) {
        memcpy(v->issuers[i].bytes, series->keys[i].bytes, TRUST_KEY_SIZE);
    }
    if (active != NULL) {
        memcpy(v->active_issuer.bytes, active->bytes, TRUST_KEY_SIZE);
    }
    for (uint32_t i = 0; i < v->issuer_count; i++) {
        const struct token_secret_key *secret =
            find_secret(s->secrets, s->secret_count, v->issuers[i].bytes);
        if (secret != NULL) {
            v->secrets[v->secret_count++] = *secret;
        }
    }
}

static void view_digests(const struct key_store *s, struct key_view *v)
{
    v->digests.trust = trust_digest((struct fly_bytes){s->encoded, s->encoded_size});
    v->digests.held = (key_view_secret(v, &v->active_issuer) != NULL ? KEYS_HELD_TOKEN : 0) |
                      (s->identity.has_ca ? KEYS_HELD_CA : 0);
    if (s->book == NULL) {
        return;
    }
    v->digests.secrets = admission_book_digest(s->book, fly_clock_wall_ms()) ^ v->digests.held;
    for (uint32_t i = 0; i < v->secret_count; i++) {
        v->digests.secrets ^= fly_load_u32(token_public_key_of(&v->secrets[i]).bytes);
    }
}

static void make_view(const struct key_store *s, struct key_view *v)
{
    const struct trust_node *self = trust_find(s->trust, &s->identity.credential.id);
    struct seal_ring env;

    memset(v, 0, sizeof *v);
    if (!trust_gossip_ring(s->trust, &v->group)) {
        v->group = s->identity.group;
    }
    seal_ring_derive(&env, &v->group, SEAL_ENV, s->identity.record.id);
    const bool rotated = sodium_is_zero(s->trust->env_key, sizeof s->trust->env_key) == 0;
    memcpy(v->env_key, rotated ? s->trust->env_key : env.keys[0], sizeof v->env_key);
    seal_ring_wipe(&env);
    v->promoted_ms = self != NULL ? self->promoted_ms : 0;
    view_token_keys(s, v);
    view_digests(s, v);
}

static void publish(struct key_store *s)
{
    struct key_view view;

    make_view(s, &view);
    const bool changed = view.digests.trust != s->published.trust ||
                         view.digests.secrets != s->published.secrets ||
                         view.digests.held != s->published.held;
    s->published = view.digests;
    (void)key_store_read(s);
    s->view = view;
    key_store_read_end(s);
    sodium_memzero(&view, sizeof view);
    if (changed) {
        atomic_fetch_add(&s->version, 1);
    }
    if (changed && s->changed != NULL) {
        s->changed(s->user);
    }
}

/* --- the disk --- */

/* The state is in force without these files, and the next commit tries again. */
static void write_key_files(struct key_store *s)
{
    struct identity *id = &s->identity;
    struct key_view view;
    struct fly_error error;
    enum fly_status status = FLY_OK;

    make_view(s, &view);
    const struct token_secret_key *secret = key_view_secret(&view, &view.active_issuer);
    if (memcmp(&view.group, &id->group, sizeof view.group) != 0) {
        status = identity_save_group(id, &view.group, &error);
    }
    if (status == FLY_OK &&
        (id->has_issuer != (secret != NULL) ||
         memcmp(&view.active_issuer, &id->record.issuer, sizeof view.active_issuer) != 0)) {
        status = identity_save_issuer(id, &view.active_issuer, secret, &error);
    }
    if (status != FLY_OK) {
        fly_log_warn("keys.not_saved", F_STR("error", error.text));
    }
    sodium_memzero(&view, sizeof view);
}

static void adopt_draft(struct key_store *s, size_t encoded_size)
{
    struct trust *before = s->trust;
    uint8_t *encoded_before = s->encoded;

    s->encoded = s->draft_encoded;
    s->encoded_size = encoded_size;
    s->draft_encoded = encoded_before;
    s->unsaved = false;
    (void)key_store_read(s);
    s->trust = s->draft;
    make_view(s, &s->view);
    key_store_read_end(s);
    s->draft = before;
}

enum fly_status key_store_commit(struct key_store *s, struct fly_error *error)
{
    Fly__V1__TrustFile file = FLY__V1__TRUST_FILE__INIT;
    ProtobufCBinaryData seeds[KEY_STORE_SECRETS_MAX];
    const size_t size = trust_encode(s->draft, s->draft_encoded);

    if (s->unsaved || size != s->encoded_size || memcmp(s->draft_encoded, s->encoded, size) != 0) {
        const uint32_t kept = sort_secrets(s);
        (void)key_store_seeds(s, seeds);
        file.state = (ProtobufCBinaryData){size, s->draft_encoded};
        file.relayed = s->relayed;
        file.token_keys = seeds;
        file.n_token_keys = s->draft->series[TRUST_TOKEN].count > 0 ? kept : 0;
        const enum fly_status status =
            packed_write(&file.base, &s->identity.folder, KEY_STORE_FILE, error);
        if (status != FLY_OK) {
            return status;
        }
        sodium_memzero(s->secrets + kept, (s->secret_count - kept) * sizeof s->secrets[0]);
        s->secret_count = kept;
        adopt_draft(s, size);
    }
    write_key_files(s);
    return FLY_OK;
}

void key_store_set_relayed(struct key_store *s, const Fly__V1__SignedTrust *message)
{
    if (s->relayed != NULL) {
        sodium_memzero(s->relayed->state.data, s->relayed->state.len);
        fly__v1__signed_trust__free_unpacked(s->relayed, NULL);
        s->relayed = NULL;
    }
    if (message != NULL) {
        size_t size = 0;
        uint8_t *bytes = packed_make(&message->base, &size);
        s->relayed = fly__v1__signed_trust__unpack(NULL, size, bytes);
        packed_free(bytes, size);
    }
}

static enum fly_status load(struct key_store *s, struct fly_error *error)
{
    const struct folder *folder = &s->identity.folder;
    struct token_secret_key secret;
    struct unpacked read;
    enum fly_status status =
        unpacked_read(&read, &fly__v1__trust_file__descriptor, folder, KEY_STORE_FILE, error);
    const Fly__V1__TrustFile *file = read.message;

    if (file != NULL &&
        trust_decode((struct fly_bytes){file->state.data, file->state.len}, s->draft)) {
        key_store_set_relayed(s, file->relayed);
        key_store_add_seeds(s, file->token_keys, file->n_token_keys);
    } else if (file != NULL) {
        status = fly_error_set(error, FLY_DATA_LOSS, "%s/%s: the file is damaged", folder->dir,
                               KEY_STORE_FILE);
    }
    unpacked_fini(&read);
    if (status == FLY_OK && s->identity.has_issuer) {
        status = identity_issuer(&s->identity, &secret, error);
    }
    if (status == FLY_OK && s->identity.has_issuer) {
        key_store_add_secret(s, &secret);
    }
    token_secret_key_wipe(&secret);
    if (status == FLY_OK && s->identity.has_admission) {
        status = admission_book_open(folder, &s->book, error);
    }
    return status;
}

/* --- its life --- */

enum fly_status key_store_open(struct key_store **out, const struct identity *identity,
                               struct fly_error *error)
{
    struct key_store *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->source = identity;
    s->identity = *identity;
    s->trust = calloc(1, sizeof *s->trust);
    s->draft = calloc(1, sizeof *s->draft);
    s->encoded = malloc(TRUST_BYTES_MAX);
    s->draft_encoded = malloc(TRUST_BYTES_MAX);
    FLY_CHECK(s->trust != NULL && s->draft != NULL && s->encoded != NULL &&
              s->draft_encoded != NULL);
    FLY_CHECK(pthread_mutex_init(&s->read_lock, NULL) == 0 &&
              pthread_mutex_init(&s->write_lock, NULL) == 0);
    const enum fly_status status = load(s, error);
    if (status != FLY_OK) {
        key_store_close(s);
        return status;
    }
    adopt_draft(s, trust_encode(s->draft, s->draft_encoded));
    write_key_files(s);
    publish(s);
    *out = s;
    return FLY_OK;
}

void key_store_close(struct key_store *s)
{
    if (s == NULL) {
        return;
    }
    admission_book_close(s->book);
    key_store_set_relayed(s, NULL);
    packed_free(s->trust, offsetof(struct trust, nodes));
    packed_free(s->draft, offsetof(struct trust, nodes));
    packed_free(s->encoded, offsetof(struct trust, nodes));
    packed_free(s->draft_encoded, offsetof(struct trust, nodes));
    (void)pthread_mutex_destroy(&s->read_lock);
    (void)pthread_mutex_destroy(&s->write_lock);
    packed_free(s, sizeof *s);
}

void key_store_listen(struct key_store *s, void (*changed)(void *user), void *user)
{
    key_store_lock(s);
    s->changed = changed;
    s->user = user;
    key_store_unlock(s);
}

/* --- readers --- */

uint64_t key_store_version(const struct key_store *s)
{
    return atomic_load(&s->version);
}

const struct trust *key_store_read(struct key_store *s)
{
    FLY_CHECK(pthread_mutex_lock(&s->read_lock) == 0);
    return s->trust;
}

void key_store_read_end(struct key_store *s)
{
    FLY_CHECK(pthread_mutex_unlock(&s->read_lock) == 0);
}

const struct trust *key_store_read_view(struct key_store *s, struct key_view *out)
{
    const struct trust *t = key_store_read(s);

    *out = s->view;
    return t;
}

void key_store_view(struct key_store *s, struct key_view *out)
{
    (void)key_store_read_view(s, out);
    key_store_read_end(s);
}

bool key_store_accepts(struct key_store *s, const struct node_id *id)
{
    const bool accepts = trust_accepts(key_store_read(s), id);

    key_store_read_end(s);
    return accepts;
}

enum fly_status key_store_check(struct key_store *s, const struct node_id *id, const char *name,
                                struct fly_error *error)
{
    const struct trust *t = key_store_read(s);
    const bool accepted = trust_accepts(t, id);
    const bool revoked = trust_is_revoked(t, id);
    char text[NODE_ID_TEXT_SIZE];

    key_store_read_end(s);
    if (accepted) {
        return FLY_OK;
    }
    if (revoked) {
        return fly_error_set(error, FLY_UNAUTHENTICATED,
                             "the credential of node %s was revoked; the machine can join again "
                             "only with an empty state directory",
                             name);
    }
    node_id_format(id, text);
    return fly_error_set(error, FLY_UNAUTHENTICATED,
                         "node %s is not on the cluster's list of nodes; if you trust the node, "
                         "run `flyrpc members allow %s`",
                         name, text);
}

/* --- writers --- */

void key_store_lock(struct key_store *s)
{
    FLY_CHECK(pthread_mutex_lock(&s->write_lock) == 0);
    renewal_refresh(s->source, &s->identity);
}

void key_store_unlock(struct key_store *s)
{
    publish(s);
    FLY_CHECK(pthread_mutex_unlock(&s->write_lock) == 0);
}

const struct identity *key_store_identity(const struct key_store *s)
{
    return &s->identity;
}

struct admission_book *key_store_book(const struct key_store *s)
{
    return s->book;
}

const struct trust *key_store_trust(const struct key_store *s)
{
    return s->trust;
}

struct trust *key_store_draft(struct key_store *s)
{
    trust_copy(s->draft, s->trust);
    return s->draft;
}
