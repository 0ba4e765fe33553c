/*
 * join_server - join.h's admitting side.
 */
#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "node/cluster/join/join_parts.h"
#include "node/statedir/renewal.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/timeline.h"
#include "proto/model/cluster_version.h"
#include "proto/wire/validate.h"

enum { ARENA_SIZE = 8192 };

struct box {
    uint8_t public_key[JOIN_BOX_SIZE];
    uint8_t secret[JOIN_BOX_SIZE];
    int64_t made_ms;
    bool live;
};

struct join_server {
    const struct identity *identity;
    struct admission_book *book;
    struct join_hooks hooks;
    struct box current;
    struct box before;
    int64_t tokens_milli; /* of the rate */
    int64_t refilled_ms;
};

/* --- the server --- */

struct join_server *join_server_create(const struct identity *identity, struct admission_book *book,
                                       const struct join_hooks *hooks)
{
    struct join_server *server = calloc(1, sizeof *server);

    FLY_CHECK(server != NULL && identity->has_admission);
    server->identity = identity;
    server->book = book;
    server->hooks = *hooks;
    server->tokens_milli = JOIN_BURST * 1000;
    return server;
}

void join_server_destroy(struct join_server *server)
{
    if (server != NULL) {
        sodium_memzero(server, sizeof *server);
        free(server);
    }
}

/* Strangers may ask; each answer costs signatures. */
static bool take_rate(struct join_server *s, int64_t now_ms)
{
    if (s->refilled_ms != 0 && now_ms > s->refilled_ms) {
        int64_t passed = now_ms - s->refilled_ms;
        passed = passed < 60000 ? passed : 60000;
        s->tokens_milli += passed * JOIN_RATE_PER_S;
    }
    s->refilled_ms = now_ms;
    if (s->tokens_milli > JOIN_BURST * 1000) {
        s->tokens_milli = JOIN_BURST * 1000;
    }
    if (s->tokens_milli < 1000) {
        return false;
    }
    s->tokens_milli -= 1000;
    return true;
}

static enum fly_status limited(struct fly_error *error)
{
    return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                         "too many nodes are joining; try again in a moment");
}

static enum fly_status malformed(struct fly_error *error, const char *what)
{
    return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s is invalid", what);
}

/* A key of Begin is good for one to two lives. */
static void turn_boxes(struct join_server *s, int64_t now_ms)
{
    if (s->current.live && now_ms - s->current.made_ms >= 2 * JOIN_BOX_LIFE_MS) {
        sodium_memzero(&s->current, sizeof s->current);
    }
    if (s->before.live && now_ms - s->before.made_ms >= 2 * JOIN_BOX_LIFE_MS) {
        sodium_memzero(&s->before, sizeof s->before);
    }
}

static void begin_box(struct join_server *s, int64_t now_ms)
{
    turn_boxes(s, now_ms);
    if (s->current.live && now_ms - s->current.made_ms < JOIN_BOX_LIFE_MS) {
        return;
    }
    s->before = s->current;
    (void)crypto_box_keypair(s->current.public_key, s->current.secret);
    s->current.made_ms = now_ms;
    s->current.live = true;
}

static const struct box *find_box(const struct join_server *s, const ProtobufCBinaryData *key)
{
    const struct box *const all[] = {&s->current, &s->before};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(all); i++) {
        if (all[i]->live && key->len == JOIN_BOX_SIZE &&
            memcmp(all[i]->public_key, key->data, JOIN_BOX_SIZE) == 0) {
            return all[i];
        }
    }
    return NULL;
}

/* What the admitting node signs: this joiner's nonce, this key, this cluster. */
size_t join_begin_message(const uint8_t nonce[static JOIN_NONCE_SIZE],
                          const uint8_t box[static JOIN_BOX_SIZE], const char *cluster,
                          uint8_t out[static JOIN_MESSAGE_MAX])
{
    struct fly_writer w = fly_writer_over(out, JOIN_MESSAGE_MAX);

    fly_put_bytes(&w, nonce, JOIN_NONCE_SIZE);
    fly_put_bytes(&w, box, JOIN_BOX_SIZE);
    fly_put_bytes(&w, cluster, strlen(cluster));
    FLY_CHECK(!w.failed);
    return w.size;
}

/* What the joiner signs: it holds its node key, and asks with this token now. */
size_t join_admit_message(const uint8_t box[static JOIN_BOX_SIZE],
                          const uint8_t token_id[static JOIN_TOKEN_ID_SIZE], const char *cluster,
                          uint8_t out[static JOIN_MESSAGE_MAX])
{
    struct fly_writer w = fly_writer_over(out, JOIN_MESSAGE_MAX);

    fly_put_bytes(&w, box, JOIN_BOX_SIZE);
    fly_put_bytes(&w, token_id, JOIN_TOKEN_ID_SIZE);
    fly_put_bytes(&w, cluster, strlen(cluster));
    FLY_CHECK(!w.failed);
    return w.size;
}

enum fly_status join_server_begin(struct join_server *server,
                                  const Fly__V1__JoinBeginRequest *request, struct join_now now,
                                  struct join_begin_answer *answer, struct fly_error *error)
{
    const struct identity *id = server->identity;
    uint8_t message[JOIN_MESSAGE_MAX];
    struct credential own;

    if (!take_rate(server, now.boot_ms)) {
        return limited(error);
    }
    if (request->nonce.len != JOIN_NONCE_SIZE) {
        return malformed(error, "the nonce");
    }
    begin_box(server, now.boot_ms);
    memcpy(answer->ca, id->record.ca, sizeof answer->ca);
    memcpy(answer->box, server->current.public_key, sizeof answer->box);
    renewal_credential(id, &own);
    size_t credential_size = credential_encode(&own, answer->credential);
    size_t size = join_begin_message(request->nonce.data, answer->box, id->record.id, message);
    node_sign(&id->keys, JOIN_BEGIN_DOMAIN, (struct fly_bytes){message, size}, answer->signature);
    fly__v1__join_begin_reply__init(&answer->message);
    answer->message.ca = (ProtobufCBinaryData){sizeof answer->ca, answer->ca};
    answer->message.credential = (ProtobufCBinaryData){credential_size, answer->credential};
    answer->message.box = (ProtobufCBinaryData){sizeof answer->box, answer->box};
    answer->message.signature = (ProtobufCBinaryData){sizeof answer->signature, answer->signature};
    return FLY_OK;
}

/* --- Admit --- */

/* A JoinSecret looked at and taken apart. */
struct wish {
    struct admission_request request;
    struct identity_grant grant; /* without the tag */
    uint8_t reply_box[JOIN_BOX_SIZE];
    bool member; /* `held` counts: it has a credential, good or not any more */
    struct credential held;
    bool admits;
    uint8_t admission_key[NODE_KEY_SIZE];
    struct x509_spki tls_issuer;
    bool probes; /* it asks only for `probe` */
    struct join_probe probe;
    uint32_t software;
};

static bool take(const ProtobufCBinaryData *from, void *out, size_t size)
{
    if (from->len == size) {
        memcpy(out, from->data, size);
    }
    return from->len == size;
}

static bool take_roles(const Fly__V1__JoinSecret *secret, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < secret->n_roles; i++) {
        uint32_t role = 0;
        if (!node_roles_parse(secret->roles[i], &role)) {
            return false;
        }
        *out |= role;
    }
    return *out != 0;
}

/* The credential that the joiner has already: of this cluster, and for the same keys. */
static enum fly_status take_held(struct join_server *s, const ProtobufCBinaryData *bytes,
                                 struct wish *out, struct fly_error *error)
{
    const struct cluster_record *record = &s->identity->record;
    uint8_t hash[X509_HASH_SIZE];

    out->member = bytes->len > 0;
    if (!out->member) {
        return FLY_OK;
    }
    x509_spki_hash(&out->grant.tls, hash);
    if (credential_decode(bytes->data, bytes->len, &out->held, error) != FLY_OK ||
        credential_verify(&out->held, record->ca, record->id, out->held.issued_ms, error) !=
            FLY_OK ||
        memcmp(out->held.key, out->grant.key, sizeof out->held.key) != 0 ||
        memcmp(out->held.tls_hash, hash, sizeof hash) != 0 || out->held.slice_tag == 0 ||
        out->held.slice_tag == record->root_tag) {
        return malformed(error, "the credential to renew");
    }
    return FLY_OK;
}

static enum fly_status take_wish(struct join_server *s, const struct box *box,
                                 const Fly__V1__JoinSecret *secret, struct wish *out,
                                 struct fly_error *error)
{
    uint8_t message[JOIN_MESSAGE_MAX];
    uint8_t signature[NODE_SIGNATURE_SIZE];

    if (!take(&secret->token_id, out->request.id, sizeof out->request.id) ||
        !take(&secret->secret, out->request.secret, sizeof out->request.secret)) {
        return malformed(error, "the token");
    }
    if (!take(&secret->node_key, out->grant.key, sizeof out->grant.key) ||
        !take(&secret->node_signature, signature, sizeof signature) ||
        !take(&secret->reply_box, out->reply_box, sizeof out->reply_box)) {
        return malformed(error, "a key");
    }
    if (!fly_name_ok(secret->name)) {
        return malformed(error, "the name");
    }
    (void)fly_copy_string(out->grant.name, sizeof out->grant.name, secret->name);
    if (!take_roles(secret, &out->grant.roles)) {
        return malformed(error, "a role");
    }
    if (x509_spki_decode(secret->tls_key.data, secret->tls_key.len, &out->grant.tls, error) !=
        FLY_OK) {
        return malformed(error, "the TLS key");
    }
    out->admits = (out->grant.roles & NODE_ROLE_ADMIT) != 0;
    if (out->admits &&
        (!take(&secret->admission_key, out->admission_key, sizeof out->admission_key) ||
         x509_spki_decode(secret->tls_issuer_key.data, secret->tls_issuer_key.len, &out->tls_issuer,
                          error) != FLY_OK)) {
        return malformed(error, "an admission key");
    }
    size_t size =
        join_admit_message(box->public_key, out->request.id, s->identity->record.id, message);
    if (!node_signed(out->grant.key, JOIN_ADMIT_DOMAIN, (struct fly_bytes){message, size},
                     signature)) {
        return malformed(error, "the node key's signature");
    }
    out->software = secret->software;
    out->probes = secret->probe != NULL;
    if (out->probes && (s->hooks.probe == NULL || !join_probe_read(secret->probe, &out->probe))) {
        return malformed(error, "the probe");
    }
    out->request.roles = out->grant.roles;
    out->request.node = node_id_of(out->grant.key);
    return take_held(s, &secret->credential, out, error);
}

static enum fly_status open_secret(struct join_server *s, const struct box *box,
                                   const ProtobufCBinaryData *sealed, struct wish *out,
                                   struct fly_error *error)
{
    const ProtobufCMessageDescriptor *type = &fly__v1__join_secret__descriptor;
    uint8_t plain[JOIN_SECRET_MAX];
    _Alignas(16) uint8_t memory[ARENA_SIZE];
    struct fly_arena arena = fly_arena_over(memory, sizeof memory);
    enum fly_status status = FLY_OK;

    if (sealed->len < JOIN_SEAL_OVERHEAD || sealed->len > JOIN_SECRET_MAX + JOIN_SEAL_OVERHEAD ||
        crypto_box_seal_open(plain, sealed->data, sealed->len, box->public_key, box->secret) != 0) {
        return malformed(error, "the encrypted payload");
    }
    const struct fly_bytes bytes = {plain, sealed->len - JOIN_SEAL_OVERHEAD};
    if (validate_message(type, bytes, sizeof memory, NULL, error) != FLY_OK) {
        status = malformed(error, "the encrypted payload");
    } else {
        const void *secret = validate_unpack(type, bytes, &arena);
        FLY_CHECK(secret != NULL);
        status = take_wish(s, box, secret, out, error);
    }
    sodium_memzero(plain, sizeof plain);
    sodium_memzero(memory, sizeof memory);
    return status;
}

/* Two members may already share a name. Without renewals, both would drop out of the cluster. */
static bool keeps_name(const struct join_server *s, const struct wish *wish)
{
    return wish->member && strcmp(wish->grant.name, wish->held.name) == 0 &&
           sodium_is_zero(wish->request.id, sizeof wish->request.id) == 1 &&
           s->hooks.seen_lately != NULL && s->hooks.seen_lately(s->hooks.user, &wish->held.id);
}

/* What would fail after a use was counted is looked at before. */
static enum fly_status may_give(struct join_server *s, const struct wish *wish, int64_t now_ms,
                                struct fly_error *error)
{
    const struct identity *id = s->identity;

    if (now_ms >= id->admission.record.expires_ms) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "this node's admission has expired: the node cannot admit other nodes");
    }
    if ((wish->grant.roles & ~id->admission.record.roles) != 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION, "this node may not grant these roles");
    }
    if (wish->admits && !id->has_ca) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "only a node with ca.key and tls-ca.key can grant the role admit");
    }
    if (!keeps_name(s, wish) &&
        s->hooks.name_taken(s->hooks.user, wish->grant.name, &wish->request.node)) {
        return fly_error_set(error, FLY_ALREADY_EXISTS,
                             "another node is named %s; choose another --name or, if this machine "
                             "replaces that node, run `flyrpc members forget %s` and join again",
                             wish->grant.name, wish->grant.name);
    }
    return FLY_OK;
}

/* Everything that the welcome's message points at. */
struct welcome {
    Fly__V1__JoinWelcome message;
    char record[CLUSTER_FILE_MAX];
    uint8_t credential[CREDENTIAL_BYTES_MAX];
    uint8_t admission[CREDENTIAL_BYTES_MAX];
    char certificate[X509_CERT_TEXT_SIZE];
    char tls_ca[X509_CERT_TEXT_SIZE];
    char tls_issuer[X509_CERT_TEXT_SIZE];
    uint8_t gossip_key[SEAL_KEY_SIZE];
    char seeds[SETTINGS_SEEDS_MAX][SETTINGS_ADDRESS_SIZE];
    char *seed_pointers[SETTINGS_SEEDS_MAX];
    uint8_t packed[JOIN_WELCOME_MAX];
};

static enum fly_status grant_admission(struct join_server *s, const struct wish *wish,
                                       int64_t now_ms, struct welcome *w, struct fly_error *error)
{
    struct admission admission;
    enum fly_status status =
        identity_grant_admission(s->identity, wish->admission_key, &wish->tls_issuer, now_ms,
                                 &admission, w->tls_issuer, error);

    if (status == FLY_OK) {
        w->message.admission =
            (ProtobufCBinaryData){admission_encode(&admission, w->admission), w->admission};
        w->message.tls_issuer = w->tls_issuer;
    }
    return status;
}

static enum fly_status fill_welcome(struct join_server *s, const struct wish *wish, int64_t now_ms,
                                    struct welcome *w, struct credential *credential,
                                    struct fly_error *error)
{
    const struct identity *id = s->identity;
    Fly__V1__JoinWelcome *m = &w->message;

    fly__v1__join_welcome__init(m);
    enum fly_status status =
        identity_grant(id, &wish->grant, now_ms, credential, w->certificate, error);
    if (status == FLY_OK && wish->admits) {
        status = grant_admission(s, wish, now_ms, w, error);
    }
    if (status != FLY_OK) {
        return status;
    }
    (void)cluster_record_encode(&id->record, w->record);
    m->cluster_record = w->record;
    m->credential =
        (ProtobufCBinaryData){credential_encode(credential, w->credential), w->credential};
    memcpy(w->gossip_key, id->group.keys[0], sizeof w->gossip_key);
    m->gossip_key = (ProtobufCBinaryData){sizeof w->gossip_key, w->gossip_key};
    m->gossip_key_id = id->group.ids[0];
    identity_ca_offer(&id->record, id->tls.ca, w->tls_ca);
    m->tls_ca = w->tls_ca;
    m->tls_certificate = w->certificate;
    m->slice_tag = credential->slice_tag;
    m->n_seeds = s->hooks.seeds(s->hooks.user, w->seeds);
    FLY_CHECK(m->n_seeds <= SETTINGS_SEEDS_MAX);
    for (size_t i = 0; i < m->n_seeds; i++) {
        w->seed_pointers[i] = w->seeds[i];
    }
    m->seeds = w->seed_pointers;
    return FLY_OK;
}

static enum fly_status give(struct join_server *s, const struct wish *wish, int64_t now_ms,
                            struct join_admit_answer *answer, struct fly_error *error)
{
    struct welcome *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    enum fly_status status = fill_welcome(s, wish, now_ms, w, &answer->credential, error);
    if (status == FLY_OK) {
        size_t size = fly__v1__join_welcome__get_packed_size(&w->message);
        FLY_CHECK(size <= sizeof w->packed);
        (void)fly__v1__join_welcome__pack(&w->message, w->packed);
        fly__v1__join_admit_reply__init(&answer->message);
        answer->message.sealed = (ProtobufCBinaryData){size + JOIN_SEAL_OVERHEAD, answer->sealed};
        if (crypto_box_seal(answer->sealed, w->packed, size, wish->reply_box) != 0) {
            status = malformed(error, "the response key");
        }
    }
    sodium_memzero(w, sizeof *w);
    free(w);
    return status;
}

/* An expired credential counts if a wrong clock, and not a long absence, has ended it. */
static bool is_in_time(const struct join_server *s, const struct credential *held, int64_t now_ms)
{
    return now_ms < held->expires_ms || held->issued_ms < TIMELINE_EARLIEST_MS ||
           timeline_is_ahead(s->identity->record.created_ms, held->issued_ms) ||
           (s->hooks.seen_lately != NULL && s->hooks.seen_lately(s->hooks.user, &held->id));
}

/* A member that asks in time for what it has, or was granted, needs no token. */
static bool renews(const struct join_server *s, const struct wish *wish, uint32_t granted,
                   int64_t now_ms)
{
    return wish->member && sodium_is_zero(wish->request.id, sizeof wish->request.id) == 1 &&
           is_in_time(s, &wish->held, now_ms) &&
           (wish->grant.roles & ~(wish->held.roles | granted)) == 0 &&
           strcmp(wish->grant.name, wish->held.name) == 0;
}

/* A node removes a token a day after it has expired, so an unknown token counts as expired. */
static enum fly_status refuse_token(enum admission_outcome outcome,
                                    struct join_admit_answer *answer)
{
    answer->token_expired = outcome == ADMISSION_EXPIRED || outcome == ADMISSION_UNKNOWN;
    return outcome == ADMISSION_FAILED ? FLY_INTERNAL : FLY_PERMISSION_DENIED;
}

static enum fly_status use_token(struct join_server *s, struct wish *wish, int64_t now_ms,
                                 struct join_admit_answer *answer, struct fly_error *error)
{
    const struct admission_tags tags = {.known = s->hooks.tag_known, .user = s->hooks.user};
    const enum admission_outcome outcome =
        admission_book_admit(s->book, &wish->request, &tags, now_ms, &wish->grant.slice_tag, error);

    if (outcome != ADMISSION_OK) {
        return refuse_token(outcome, answer);
    }
    return s->hooks.confirm != NULL ? s->hooks.confirm(s->hooks.user, &wish->request, error)
                                    : FLY_OK;
}

static enum fly_status probe(struct join_server *s, const struct wish *wish, int64_t now_ms,
                             struct join_admit_answer *answer, struct fly_error *error)
{
    struct join_probe_result result = {.source = ""};
    const enum admission_outcome outcome =
        admission_book_check(s->book, &wish->request, now_ms, error);

    if (outcome != ADMISSION_OK) {
        return refuse_token(outcome, answer);
    }
    s->hooks.probe(s->hooks.user, &wish->probe, &result);
    (void)fly_copy_string(result.source, sizeof result.source, wish->grant.address);
    fly__v1__join_admit_reply__init(&answer->message);
    answer->message.sealed.data = answer->sealed;
    answer->message.sealed.len = join_probe_seal(&result, wish->reply_box, answer->sealed);
    return answer->message.sealed.len > 0 ? FLY_OK : malformed(error, "the response key");
}

/* Such a peer would never answer, but its slice and its vote would count. A member may renew. */
static enum fly_status check_release(const struct wish *wish, uint32_t version,
                                     struct fly_error *error)
{
    char needed[SOFTWARE_TEXT_SIZE];

    return wish->member || !software_is_too_old(wish->software, version)
               ? FLY_OK
               : fly_error_set(error, FLY_FAILED_PRECONDITION,
                               "this cluster admits only nodes of Flylight %s or later: install "
                               "that release, and join with the same token",
                               software_format(cluster_version_effective(version), needed));
}

static enum fly_status admit(struct join_server *s, struct wish *wish, struct join_now now,
                             struct join_admit_answer *answer, struct fly_error *error)
{
    const bool tokenless = sodium_is_zero(wish->request.id, sizeof wish->request.id) == 1;
    uint32_t granted = 0;
    enum fly_status status = s->hooks.check != NULL
                                 ? s->hooks.check(s->hooks.user, &wish->request.node,
                                                  wish->grant.name, tokenless, &granted, error)
                                 : FLY_OK;

    status = status == FLY_OK ? check_release(wish, now.version, error) : status;
    status = status == FLY_OK ? may_give(s, wish, now.wall_ms, error) : status;
    answer->probed = wish->probes;
    if (status == FLY_OK && wish->probes) {
        return probe(s, wish, now.wall_ms, answer, error);
    }
    wish->request.slice_tag = wish->held.slice_tag;
    wish->grant.held_until_ms = wish->held.expires_ms;
    if (status == FLY_OK && renews(s, wish, granted, now.wall_ms)) {
        wish->grant.slice_tag = wish->held.slice_tag;
        if (s->hooks.member_address != NULL) { /* its call may come from another of its addresses */
            s->hooks.member_address(s->hooks.user, &wish->request.node, wish->grant.address);
        }
    } else if (status == FLY_OK) {
        status = use_token(s, wish, now.wall_ms, answer, error);
    }
    return status == FLY_OK ? give(s, wish, now.wall_ms, answer, error) : status;
}

/* Without the port; "" if there is none. */
static void take_address(const char *remote, char out[static SETTINGS_ADDRESS_SIZE])
{
    uint8_t bytes[16];
    bool v6 = remote != NULL && remote[0] == '[';

    (void)snprintf(out, SETTINGS_ADDRESS_SIZE, "%s", remote != NULL ? remote + v6 : "");
    out[strcspn(out, v6 ? "]" : ":")] = '\0';
    if (inet_pton(v6 ? AF_INET6 : AF_INET, out, bytes) != 1) {
        out[0] = '\0';
    }
}

enum fly_status join_server_admit(struct join_server *server,
                                  const Fly__V1__JoinAdmitRequest *request, struct join_now now,
                                  struct join_admit_answer *answer, struct fly_error *error)
{
    struct wish wish = {.admits = false};

    answer->token_expired = false;
    take_address(now.remote, wish.grant.address);
    if (!take_rate(server, now.boot_ms)) {
        return limited(error);
    }
    turn_boxes(server, now.boot_ms);
    const struct box *box = find_box(server, &request->box);
    if (box == NULL) {
        return fly_error_set(error, FLY_ABORTED, "the Begin response is too old; call Begin again");
    }
    enum fly_status status = open_secret(server, box, &request->sealed, &wish, error);
    if (status == FLY_OK) {
        status = admit(server, &wish, now, answer, error);
    }
    sodium_memzero(&wish, sizeof wish);
    return status;
}
