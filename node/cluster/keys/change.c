#include "node/cluster/keys/change.h"

#include <sodium.h>
#include <string.h>

#include "node/cluster/peers/answer.h"
#include "proto/base/clock.h"

static enum fly_status too_many_nodes(struct fly_error *error)
{
    return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                         "the cluster's list of nodes is full: it has %d entries", TRUST_NODES_MAX);
}

static enum fly_status rotate_gossip(struct key_store *store, struct trust *t,
                                     struct fly_error *error)
{
    struct key_view view;
    struct trust_key founding = {.epoch = 0};
    uint8_t fresh[TRUST_KEY_SIZE];

    if (trust_pending(t, TRUST_GOSSIP) != NULL) {
        return FLY_OK;
    }
    key_store_view(store, &view);
    memcpy(t->env_key, view.env_key, sizeof t->env_key);
    memcpy(founding.bytes, view.group.keys[0], sizeof founding.bytes);
    founding.seal_id = view.group.ids[0];
    randombytes_buf(fresh, sizeof fresh);
    const bool staged = trust_rotate(t, TRUST_GOSSIP, &founding, fresh, fly_clock_wall_ms());
    sodium_memzero(&view, sizeof view);
    sodium_memzero(&founding, sizeof founding);
    sodium_memzero(fresh, sizeof fresh);
    return staged ? FLY_OK
                  : fly_error_set(
                        error, FLY_RESOURCE_EXHAUSTED,
                        "%d rotations of the gossip key are unfinished; `flyrpc cluster keys` "
                        "shows which node is behind",
                        TRUST_ROTATIONS_MAX);
}

static struct trust_key founding_token_key(const struct key_store *store)
{
    struct trust_key key = {.epoch = 0};

    memcpy(key.bytes, key_store_identity(store)->record.issuer.bytes, sizeof key.bytes);
    return key;
}

/* A pending key whose secret never reached this node may be lost, so a new key replaces it. */
static enum fly_status rotate_token(struct key_store *store, struct trust *t,
                                    struct fly_error *error)
{
    const struct trust_key *pending = trust_pending(t, TRUST_TOKEN);
    const struct trust_key founding = founding_token_key(store);
    struct token_secret_key secret;
    uint8_t seed[TOKEN_SEED_SIZE];

    if (pending != NULL && key_store_has_secret(store, pending->bytes)) {
        return FLY_OK;
    }
    randombytes_buf(seed, sizeof seed);
    token_secret_key_from_seed(seed, &secret);
    const bool staged = trust_rotate(t, TRUST_TOKEN, &founding, token_public_key_of(&secret).bytes,
                                     fly_clock_wall_ms());
    key_store_add_secret(store, &secret);
    token_secret_key_wipe(&secret);
    sodium_memzero(seed, sizeof seed);
    return staged ? FLY_OK
                  : fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                                  "the cluster accepts %d token keys, which is the limit; run "
                                  "`flyrpc cluster keys retire` first",
                                  TRUST_ROTATIONS_MAX);
}

static enum fly_status retire_tokens(struct trust *t, struct fly_error *error)
{
    const struct trust_series *series = &t->series[TRUST_TOKEN];

    if (series->keys[0].epoch == 0) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the token key was never rotated, so there is no previous key; run "
                             "`flyrpc cluster keys rotate token --retire`");
    }
    if (series->keys[0].phase == TRUST_STAGED) {
        return fly_error_set(
            error, FLY_FAILED_PRECONDITION,
            "a rotation of the token key is in progress; run `flyrpc cluster keys rotate "
            "token --retire` to finish it first");
    }
    trust_retire(t, TRUST_TOKEN);
    return FLY_OK;
}

/* Includes nodes that joined but have not started yet. */
static bool list_known(struct key_store *store, struct trust *t, const struct key_change *change)
{
    const struct admission_book *book = key_store_book(store);
    bool fits = trust_list(t, &key_store_identity(store)->credential.id);

    for (uint32_t i = 0; i < change->known_count; i++) {
        fits = fits && trust_list(t, &change->known[i]);
    }
    for (size_t i = 0; i < admission_book_count(book); i++) {
        const struct admission_token *token = admission_book_at(book, i);
        for (uint32_t j = 0; j < token->bearer_count; j++) {
            fits = fits && trust_list(t, &token->bearers[j].node);
        }
    }
    return fits;
}

static enum fly_status revoke_nodes(struct key_store *store, struct trust *t,
                                    const struct key_change *change, struct fly_error *error)
{
    for (uint32_t i = 0; i < change->target_count; i++) {
        const struct key_target *target = &change->targets[i];
        const struct trust_node *known = trust_find(t, &target->id);
        const bool held = target->may_hold_keys || (known != NULL && known->promoted_ms != 0);
        if (trust_is_revoked(t, &target->id)) {
            continue;
        }
        if ((held && !t->closed && !list_known(store, t, change)) ||
            !trust_revoke(t, &target->id, target->name, held, fly_clock_wall_ms())) {
            return too_many_nodes(error);
        }
    }
    /* a node that followed the revoked one may have another token key, and must come back */
    const struct trust_key founding = founding_token_key(store);
    trust_begin_series(t, TRUST_TOKEN, &founding);
    const struct trust_series *gossip = &t->series[TRUST_GOSSIP];
    if (trust_exposed(t, TRUST_GOSSIP, gossip->count > 0 ? &gossip->keys[0] : NULL)) {
        (void)rotate_gossip(store, t, error); /* a full series must not prevent the revocation */
    }
    return FLY_OK;
}

static enum fly_status accept_node(struct key_store *store, struct trust *t,
                                   const struct key_change *change, struct fly_error *error)
{
    const struct node_id *id = &change->targets[0].id;

    if (trust_is_revoked(t, id)) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "the node was revoked, which is permanent; the machine can join again "
                             "with an empty state directory");
    }
    if (change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_ALLOW) {
        return trust_list(t, id) ? FLY_OK : too_many_nodes(error);
    }
    if (!key_store_identity(store)->has_ca) {
        return fly_error_set(error, FLY_FAILED_PRECONDITION,
                             "node %s lacks ca.key and tls-ca.key; put the two files back into its "
                             "state directory and restart the node",
                             key_store_identity(store)->credential.name);
    }
    return trust_promote(t, id, fly_clock_wall_ms()) ? FLY_OK : too_many_nodes(error);
}

static enum fly_status edit(struct key_store *store, struct trust *t,
                            const struct key_change *change, struct fly_error *error)
{
    if (change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_ROTATE_GOSSIP) {
        return rotate_gossip(store, t, error);
    }
    if (change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_ROTATE_TOKEN) {
        return rotate_token(store, t, error);
    }
    if (change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_RETIRE_TOKEN) {
        return retire_tokens(t, error);
    }
    return change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_REVOKE
               ? revoke_nodes(store, t, change, error)
               : accept_node(store, t, change, error);
}

static void reply_done(const struct key_change *change, const char *key, struct rpc_call *call)
{
    Fly__V1__ChangeKeysReply reply = FLY__V1__CHANGE_KEYS_REPLY__INIT;
    const ProtobufCEnumValue *what =
        protobuf_c_enum_descriptor_get_value(&fly__v1__key_change__descriptor, (int)change->what);
    char ids[KEY_CHANGE_TARGETS_MAX][NODE_ID_TEXT_SIZE] = {""};
    char *pointers[KEY_CHANGE_TARGETS_MAX];

    for (uint32_t i = 0; i < change->target_count; i++) {
        node_id_format(&change->targets[i].id, ids[i]);
        pointers[i] = ids[i];
    }
    const struct fly_field fields[] = {F_STR("change", what->name + strlen("KEY_CHANGE_")),
                                       F_STR("key", key), F_STR("node", change->targets[0].name),
                                       F_STR("id", ids[0]), F_STR("by", change->by)};
    call_log(FLY_LOG_INFO, "keys.changed", fields, sizeof fields / sizeof fields[0], call);
    reply.key = (char *)key;
    reply.nodes = pointers;
    reply.n_nodes = change->target_count;
    rpc_call_reply(call, &reply.base);
}

void key_change_apply(struct key_store *store, const struct key_change *change,
                      struct rpc_call *call)
{
    const enum trust_kind kind =
        change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_ROTATE_TOKEN ||
                change->what == FLY__V1__KEY_CHANGE__KEY_CHANGE_RETIRE_TOKEN
            ? TRUST_TOKEN
            : TRUST_GOSSIP;
    char key[TOKEN_KID_SIZE] = "";
    struct fly_error error;

    key_store_lock(store);
    enum fly_status status = edit(store, key_store_draft(store), change, &error);
    status = status == FLY_OK ? key_store_commit(store, &error) : status;
    const struct trust_series *series = &key_store_trust(store)->series[kind];
    if (series->count > 0) {
        key_listing_id(kind, series->keys[0].bytes, key);
    }
    key_store_unlock(store);
    if (status == FLY_OK) {
        reply_done(change, key, call);
    } else {
        struct refusal r;
        refusal_set(&r, status, FLY__V1__REASON__REASON_NONE, false, NULL, "%s", error.text);
        refusal_turn_away(call, &r);
    }
}
