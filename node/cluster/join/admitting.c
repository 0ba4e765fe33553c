#include "node/cluster/join/admitting.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "fly/v1/admin.pb-c.h"
#include "fly/v1/admin.rpc.h"
#include "fly/v1/join.rpc.h"
#include "node/cluster/keys/worker.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/directory.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

enum {
    LIFE_DEFAULT_S = 3600,
    MEMBERS_MAX = DIRECTORY_MEMBERS_MAX,
    ROLES_MAX = 4,
    REFUSAL_LOG_MS = 1000,
};

struct admitting {
    struct admitting_config config;
    char gossip_address[SETTINGS_ADDRESS_SIZE];
    struct admission_book *book;
    struct join_server *server;
    struct gossip_member *members; /* MEMBERS_MAX: what gossip knows, of the call under way */
    uint32_t member_count;
    struct worker *worker;
    int64_t refusal_log_ms; /* no line about a refused one before; the thread's */
    uint64_t refusals_unlogged;
    _Atomic uint32_t version; /* the cluster's */
};

/* --- what the join server asks --- */

static void look(struct admitting *a)
{
    a->member_count = 0;
    if (a->config.gossip != NULL) {
        uint32_t count = gossip_thread_members(a->config.gossip, a->members, MEMBERS_MAX);
        a->member_count = count < MEMBERS_MAX ? count : MEMBERS_MAX;
    }
}

static bool tag_known(void *user, uint32_t tag)
{
    const struct admitting *a = user;

    for (uint32_t i = 0; i < a->member_count; i++) {
        if (a->members[i].credential.slice_tag == tag) {
            return true;
        }
    }
    return tag == key_store_identity(a->config.store)->record.root_tag;
}

static bool name_taken(void *user, const char *name, const struct node_id *id)
{
    const struct admitting *a = user;

    for (uint32_t i = 0; i < a->member_count; i++) {
        const struct gossip_member *m = &a->members[i];
        if (m->state != GOSSIP_LEFT && strcmp(m->credential.name, name) == 0 &&
            !node_id_equal(&m->credential.id, id)) {
            return true;
        }
    }
    return false;
}

/* Gossip forgets a member a day after it has died or left, by the boot clock. */
static bool seen_lately(void *user, const struct node_id *id)
{
    const struct admitting *a = user;

    for (uint32_t i = 0; i < a->member_count; i++) {
        if (node_id_equal(&a->members[i].credential.id, id)) {
            return true;
        }
    }
    return false;
}

static bool shares_address(const struct admitting *a, const struct gossip_member *m)
{
    for (uint32_t i = 0; i < a->member_count; i++) {
        const struct gossip_member *other = &a->members[i];
        if (other != m && other->state != GOSSIP_LEFT &&
            memcmp(other->meta.address.ip, m->meta.address.ip, sizeof m->meta.address.ip) == 0) {
            return true;
        }
    }
    return false;
}

/* A round-trip time shows that the member has answered this node's own probe of that address. That
 * is not enough for another member's address, where a published UDP port could forward the probe.
 */
static void member_address(void *user, const struct node_id *id,
                           char address[static SETTINGS_ADDRESS_SIZE])
{
    const struct admitting *a = user;
    struct config_address parsed;
    char text[DIRECTORY_URL_SIZE];

    for (uint32_t i = 0; i < a->member_count; i++) {
        const struct gossip_member *m = &a->members[i];
        if (node_id_equal(&m->credential.id, id) && m->state == GOSSIP_ALIVE && m->rtt_us != 0 &&
            !shares_address(a, m)) {
            directory_gossip_text(m, text);
            if (config_address_parse(text, 0, &parsed)) {
                (void)fly_copy_string(address, SETTINGS_ADDRESS_SIZE, parsed.host);
            }
        }
    }
}

static uint8_t seeds(void *user, char out[SETTINGS_SEEDS_MAX][SETTINGS_ADDRESS_SIZE])
{
    const struct admitting *a = user;
    uint8_t count = 0;

    (void)fly_copy_string(out[count++], SETTINGS_ADDRESS_SIZE, a->gossip_address);
    for (uint32_t i = 0; i < a->member_count && count < SETTINGS_SEEDS_MAX; i++) {
        char text[DIRECTORY_URL_SIZE];
        if (!a->members[i].self && a->members[i].state == GOSSIP_ALIVE) {
            directory_gossip_text(&a->members[i], text);
            (void)fly_copy_string(out[count++], SETTINGS_ADDRESS_SIZE, text);
        }
    }
    return count;
}

static enum fly_status check(void *user, const struct node_id *id, const char *name, bool renews,
                             uint32_t *granted, struct fly_error *error)
{
    const struct admitting *a = user;
    const struct trust *t = key_store_trust(a->config.store);
    const struct trust_node *node = trust_find(t, id);

    *granted = node != NULL && node->promoted_ms != 0 ? JOIN_HOLDER_ROLES : 0;
    return renews || trust_is_revoked(t, id) ? key_store_check(a->config.store, id, name, error)
                                             : FLY_OK;
}

/* Gives up the store's lock meanwhile, because other key holders may be calling this node. */
static enum fly_status replicate(const struct admitting *a, struct fly_error *error)
{
    key_store_unlock(a->config.store);
    const enum fly_status status = key_sync_replicate(a->config.sync, error);
    key_store_lock(a->config.store);
    return status;
}

/* Two key holders that give out the same use share a third one, so at least one of the two sees
 * both nodes afterwards, and refuses. */
static enum fly_status confirm(void *user, const struct admission_request *request,
                               struct fly_error *error)
{
    struct admitting *a = user;
    struct key_store *store = a->config.store;
    const struct admission_tags tags = {.known = tag_known, .user = a};
    uint32_t tag = 0;
    enum fly_status status = replicate(a, error);

    if (status == FLY_OK && admission_book_admit(a->book, request, &tags, fly_clock_wall_ms(), &tag,
                                                 error) != ADMISSION_OK) {
        status = error->status;
    }
    if (status != FLY_OK || trust_accepts(key_store_trust(store), &request->node)) {
        return status;
    }
    if (!trust_list(key_store_draft(store), &request->node)) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED, "the cluster's list of nodes is full");
    }
    status = key_store_commit(store, error);
    status = status == FLY_OK ? replicate(a, error) : status;
    return status == FLY_OK ? key_store_check(store, &request->node, "", error) : status;
}

static void probe(void *user, const struct join_probe *request, struct join_probe_result *result)
{
    const struct admitting *a = user;

    key_store_unlock(a->config.store);
    join_probe_run(request, result);
    key_store_lock(a->config.store);
}

/* --- calls, on the thread and under the store's lock --- */

static struct join_now now(void)
{
    return (struct join_now){.boot_ms = fly_clock_boot_ms(), .wall_ms = fly_clock_wall_ms()};
}

static void refuse(struct rpc_call *call, const struct fly_error *error, bool expired)
{
    struct refusal r;

    refusal_set(&r, error->status,
                error->status != FLY_PERMISSION_DENIED ? FLY__V1__REASON__REASON_NONE
                : expired                              ? FLY__V1__REASON__REASON_JOIN_EXPIRED
                                                       : FLY__V1__REASON__REASON_JOIN_INVALID,
                error->status == FLY_RESOURCE_EXHAUSTED || error->status == FLY_ABORTED, NULL, "%s",
                error->text);
    refusal_turn_away(call, &r);
}

static void begin(struct admitting *a, struct rpc_call *call)
{
    struct join_begin_answer answer;
    struct fly_error error;

    if (join_server_begin(a->server, (const Fly__V1__JoinBeginRequest *)rpc_call_request(call),
                          now(), &answer, &error) == FLY_OK) {
        rpc_call_reply(call, &answer.message.base);
    } else {
        refuse(call, &error, false);
    }
}

/* Anybody may call: that must not fill a disk. */
static void log_refused(struct admitting *a, const struct fly_error *error,
                        const struct rpc_call *call)
{
    int64_t now_ms = now().boot_ms;

    if (now_ms < a->refusal_log_ms) {
        a->refusals_unlogged++;
        return;
    }
    a->refusal_log_ms = now_ms + REFUSAL_LOG_MS;
    const struct fly_field fields[] = {F_STR("error", error->text),
                                       F_U64("unlogged", a->refusals_unlogged)};
    call_log(FLY_LOG_WARN, "join.refused", fields, FLY_ARRAY_COUNT(fields), call);
    a->refusals_unlogged = 0;
}

static void admit(struct admitting *a, struct rpc_call *call)
{
    struct join_admit_answer *answer = calloc(1, sizeof *answer);
    struct fly_error error;
    char id[NODE_ID_TEXT_SIZE];
    char roles[NODE_ROLES_TEXT_SIZE];
    char slice[SLICE_TEXT_SIZE];

    struct join_now at = now();

    FLY_CHECK(answer != NULL);
    at.remote = rpc_call_remote(call);
    at.version = atomic_load(&a->version);
    look(a);
    if (join_server_admit(a->server, (const Fly__V1__JoinAdmitRequest *)rpc_call_request(call), at,
                          answer, &error) != FLY_OK) {
        log_refused(a, &error, call);
        refuse(call, &error, answer->token_expired);
    } else if (answer->probed) {
        rpc_call_reply(call, &answer->message.base);
    } else {
        node_id_format(&answer->credential.id, id);
        node_roles_format(answer->credential.roles, ',', roles);
        slice_format(answer->credential.slice_tag, slice);
        const struct fly_field fields[] = {F_STR("node", answer->credential.name), F_STR("id", id),
                                           F_STR("roles", roles), F_STR("slice", slice)};
        call_log(FLY_LOG_INFO, "join.admitted", fields, FLY_ARRAY_COUNT(fields), call);
        rpc_call_reply(call, &answer->message.base);
    }
    free(answer);
}

static bool roles_of(const Fly__V1__CreateJoinTokenRequest *q, uint32_t *roles)
{
    *roles = q->n_roles == 0 ? NODE_ROLE_PEER | NODE_ROLE_EDGE : 0;
    for (size_t i = 0; i < q->n_roles; i++) {
        uint32_t one = 0;
        if (!node_roles_parse(q->roles[i], &one)) {
            return false;
        }
        *roles |= one;
    }
    return true;
}

/* This node, then other key holders that will know the token. */
static uint8_t token_addresses(struct admitting *a,
                               struct join_address out[static JOIN_TOKEN_ADDRESSES_MAX])
{
    uint8_t count = 0;

    out[count++] = a->config.address;
    look(a);
    for (uint32_t i = 0; i < a->member_count && count < JOIN_TOKEN_ADDRESSES_MAX; i++) {
        const struct gossip_member *m = &a->members[i];
        if (!m->self && m->state == GOSSIP_ALIVE && m->meta.keys.trust != 0 &&
            (m->credential.roles & NODE_ROLE_ADMIT) != 0) {
            out[count] = (struct join_address){.port = m->meta.rpc_port, .tls = m->meta.tls};
            memcpy(out[count++].ip, m->meta.address.ip, sizeof out->ip);
        }
    }
    return count;
}

static void create_token(struct admitting *a, struct rpc_call *call)
{
    const Fly__V1__CreateJoinTokenRequest *q =
        (const Fly__V1__CreateJoinTokenRequest *)rpc_call_request(call);
    Fly__V1__CreateJoinTokenReply reply = FLY__V1__CREATE_JOIN_TOKEN_REPLY__INIT;
    struct join_token token;
    char text[JOIN_TOKEN_TEXT_MAX];
    char id[JOIN_TOKEN_ID_TEXT_SIZE];
    struct fly_error error;
    uint32_t roles = 0;
    uint64_t life_s = q->life_s == 0 ? LIFE_DEFAULT_S : q->life_s;
    enum fly_status status = FLY_OK;

    if (!roles_of(q, &roles)) {
        status = fly_error_set(&error, FLY_INVALID_ARGUMENT,
                               "roles must be one or more of peer, edge, dash, admit");
    } else if (life_s > (uint64_t)ADMISSION_LIFE_MAX_MS / 1000) {
        status = fly_error_set(&error, FLY_INVALID_ARGUMENT,
                               "a join token can be valid for at most 30 days");
    } else {
        struct join_address addresses[JOIN_TOKEN_ADDRESSES_MAX];
        const uint8_t count = token_addresses(a, addresses);
        status = join_token_issue(key_store_identity(a->config.store), a->book, roles,
                                  (int64_t)life_s * 1000, q->uses == 0 ? 1 : q->uses, addresses,
                                  count, now().wall_ms, &token, &error);
    }
    status = status == FLY_OK ? replicate(a, &error) : status;
    if (status != FLY_OK) {
        refuse(call, &error, false);
        return;
    }
    (void)join_token_encode(&token, text);
    join_token_id_format(token.id, id);
    reply.token = text;
    reply.id = id;
    reply.expires_at_ms = token.expires_ms;
    rpc_call_reply(call, &reply.base);
    sodium_memzero(&token, sizeof token);
    sodium_memzero(text, sizeof text);
}

/* The texts that a JoinTokenInfo points to. */
struct token_message {
    Fly__V1__JoinTokenInfo pb;
    char id[JOIN_TOKEN_ID_TEXT_SIZE];
    char role_texts[ROLES_MAX][NODE_ROLES_TEXT_SIZE];
    char *roles[ROLES_MAX];
};

static void fill_token(struct token_message *m, const struct admission_token *t)
{
    m->pb = (Fly__V1__JoinTokenInfo)FLY__V1__JOIN_TOKEN_INFO__INIT;
    join_token_id_format(t->id, m->id);
    m->pb.id = m->id;
    for (uint32_t bit = 1; bit <= NODE_ROLE_ALL && m->pb.n_roles < ROLES_MAX; bit <<= 1) {
        if ((t->roles & bit) != 0) {
            node_roles_format(bit, ',', m->role_texts[m->pb.n_roles]);
            m->roles[m->pb.n_roles] = m->role_texts[m->pb.n_roles];
            m->pb.n_roles++;
        }
    }
    m->pb.roles = m->roles;
    m->pb.created_at_ms = t->created_ms;
    m->pb.expires_at_ms = t->expires_ms;
    m->pb.used = t->bearer_count;
    m->pb.uses_left = t->uses - t->bearer_count;
    m->pb.revoked = t->revoked;
}

static void list_tokens(struct admitting *a, struct rpc_call *call)
{
    size_t count = admission_book_count(a->book);
    Fly__V1__ListJoinTokensReply reply = FLY__V1__LIST_JOIN_TOKENS_REPLY__INIT;
    struct token_message *messages = calloc(count + 1, sizeof *messages);
    Fly__V1__JoinTokenInfo **pointers = calloc(count + 1, sizeof(void *));

    FLY_CHECK(messages != NULL && pointers != NULL);
    for (size_t i = 0; i < count; i++) {
        fill_token(&messages[i], admission_book_at(a->book, i));
        pointers[i] = &messages[i].pb;
    }
    reply.n_tokens = count;
    reply.tokens = pointers;
    rpc_call_reply(call, &reply.base);
    free(pointers);
    free(messages);
}

static void revoke_token(struct admitting *a, struct rpc_call *call)
{
    const Fly__V1__RevokeJoinTokenRequest *q =
        (const Fly__V1__RevokeJoinTokenRequest *)rpc_call_request(call);
    Fly__V1__RevokeJoinTokenReply reply = FLY__V1__REVOKE_JOIN_TOKEN_REPLY__INIT;
    struct fly_error error;

    if (admission_book_revoke(a->book, q->id, now().wall_ms, &error) != FLY_OK) {
        refuse(call, &error, false);
    } else if (replicate(a, &error) != FLY_OK) {
        (void)fly_error_wrap(&error, "other key holders may still accept the token");
        rpc_call_fail(call, error.status, error.text, (struct fly_bytes){.size = 0});
    } else {
        rpc_call_reply(call, &reply.base);
    }
}

static const struct {
    const struct rpc_method *method;
    void (*run)(struct admitting *a, struct rpc_call *call);
} served[] = {
    {&rpc_join_begin, begin},
    {&rpc_join_admit, admit},
    {&rpc_admin_create_join_token, create_token},
    {&rpc_admin_list_join_tokens, list_tokens},
    {&rpc_admin_revoke_join_token, revoke_token},
};

static void run_call(void *user, struct rpc_call *call, const void *job)
{
    struct admitting *a = user;
    const struct rpc_method *method = rpc_call_method(call);

    (void)job;
    key_store_lock(a->config.store);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(served); i++) {
        if (served[i].method == method) {
            served[i].run(a, call);
        }
    }
    key_store_unlock(a->config.store);
}

void admitting_call(struct admitting *a, struct rpc_call *call, uint32_t version)
{
    atomic_store(&a->version, version);
    worker_call(a->worker, call, NULL);
}

struct admitting *admitting_create(const struct admitting_config *config)
{
    struct admitting *a = calloc(1, sizeof *a);

    FLY_CHECK(a != NULL);
    a->config = *config;
    a->book = key_store_book(config->store);
    (void)fly_copy_string(a->gossip_address, sizeof a->gossip_address, config->gossip_address);
    a->members = calloc(MEMBERS_MAX, sizeof *a->members);
    FLY_CHECK(a->book != NULL && a->members != NULL);
    const struct join_hooks hooks = {.user = a,
                                     .tag_known = tag_known,
                                     .name_taken = name_taken,
                                     .seeds = seeds,
                                     .check = check,
                                     .seen_lately = seen_lately,
                                     .member_address = member_address,
                                     .confirm = confirm,
                                     .probe = probe};
    a->server = join_server_create(key_store_identity(config->store), a->book, &hooks);
    a->worker = worker_create(run_call, a, "too many nodes are joining: try again");
    return a;
}

void admitting_destroy(struct admitting *a)
{
    if (a != NULL) {
        worker_destroy(a->worker);
        join_server_destroy(a->server);
        free(a->members);
        free(a);
    }
}
