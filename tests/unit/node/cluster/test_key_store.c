/* What nodes believe of each other's keys, and what a crash in a change of keys leaves behind. */
#include "tests/unit/support/join_world.h"

#include <sodium.h>

#include "node/cluster/keys/packed.h"
#include "node/cluster/keys/store.h"
#include "node/statedir/identity_keys.h"
#include "proto/auth/keyfile.h"

enum { HOLDER = NODE_ROLE_ALL, PLAIN = NODE_ROLE_PEER | NODE_ROLE_EDGE };

struct member {
    struct identity identity;
    struct key_store *store;
    char dir[112];
};

static struct join_world world;
static struct member first, second, plain, other_plain;
static struct fly_error error;

static void expect_ok(enum fly_status status)
{
    if (status != FLY_OK) {
        fail_msg("%s: %s", fly_status_name(status), error.text);
    }
}

static void join(const struct place *place, const char *name, uint32_t roles, struct member *m)
{
    static struct join_client client;
    static struct join_begin_answer begun;
    static struct join_admit_answer admitted;
    const struct join_token token = world_token(&world, roles, 1, NULL);
    const int64_t now_ms = world.now.wall_ms;
    Fly__V1__JoinBeginRequest begin;
    Fly__V1__JoinAdmitRequest admit;

    (void)snprintf(m->dir, sizeof m->dir, "%s/%s", place->parent, name);
    expect_ok(identity_join_begin(m->dir, roles == HOLDER, &m->identity, &error));
    (void)fly_copy_string(m->identity.settings.name, sizeof m->identity.settings.name, name);
    expect_ok(join_client_init(&client, &token, &m->identity, name, roles, now_ms, &error));
    join_client_begin(&client, &begin);
    expect_ok(join_server_begin(world.server, &begin, world.now, &begun, &error));
    expect_ok(join_client_admit(&client, &begun.message, now_ms, &admit, &error));
    expect_ok(join_server_admit(world.server, &admit, world.now, &admitted, &error));
    expect_ok(join_client_welcome(&client, &admitted.message, now_ms, &error));
    expect_ok(identity_join_save(&m->identity, now_ms, &error));
    expect_ok(key_store_open(&m->store, &m->identity, &error));
}

static void close_member(struct member *m)
{
    key_store_close(m->store);
    m->store = NULL;
    identity_close(&m->identity);
}

static void reopen(struct member *m)
{
    close_member(m);
    expect_ok(identity_open_made(m->dir, world.now.wall_ms, &m->identity, &error));
    expect_ok(key_store_open(&m->store, &m->identity, &error));
}

static void open_cluster(const struct place *place)
{
    world_open(place, "first", &world);
    join(place, "second", HOLDER, &second);
    join(place, "plain", PLAIN, &plain);
    join(place, "other", PLAIN, &other_plain);
    world_close(&world);
    memcpy(first.dir, world.dir, sizeof first.dir);
    expect_ok(identity_open_made(first.dir, world.now.wall_ms, &first.identity, &error));
    expect_ok(key_store_open(&first.store, &first.identity, &error));
}

static void close_cluster(void)
{
    close_member(&first);
    close_member(&second);
    close_member(&plain);
    close_member(&other_plain);
}

/* One direction of Keys.Sync. Returns whether the message had secrets. */
static bool tell(struct member *from, struct member *to, void (*change)(Fly__V1__KeySyncBody *body))
{
    struct unpacked body;
    size_t size = 0;

    key_store_lock(from->store);
    uint8_t *bytes = key_store_tell(from->store, to->identity.credential.roles,
                                    (struct fly_bytes){.size = 0}, &size);
    key_store_unlock(from->store);
    expect_ok(unpacked_take(&body, &fly__v1__key_sync_body__descriptor,
                            (struct fly_bytes){bytes, size}, &error));
    Fly__V1__KeySyncBody *message = (Fly__V1__KeySyncBody *)body.message;
    const bool has_secrets = message->secrets != NULL;
    if (change != NULL) {
        change(message);
    }
    key_store_lock(to->store);
    expect_ok(key_store_learn(to->store, from->identity.credential.roles, message, &error));
    key_store_unlock(to->store);
    unpacked_fini(&body);
    packed_free(bytes, size);
    return has_secrets;
}

static void revoke_at(struct member *m, const struct node_id *id)
{
    key_store_lock(m->store);
    assert_true(trust_revoke(key_store_draft(m->store), id, "gone", false, 1));
    expect_ok(key_store_commit(m->store, &error));
    key_store_unlock(m->store);
}

static void test_secrets_go_to_key_holders(void **state)
{
    open_cluster(*state);
    assert_false(tell(&first, &plain, NULL));
    assert_true(tell(&first, &second, NULL));
    reopen(&second);
    reopen(&plain);
    assert_true(second.identity.has_issuer && second.identity.has_ca);
    assert_false(plain.identity.has_issuer || plain.identity.has_ca);
    close_cluster();
}

static void damage_state(Fly__V1__KeySyncBody *body)
{
    body->trust->state.data[2] ^= 1;
}

static void sign_as_plain_node(Fly__V1__KeySyncBody *body)
{
    static uint8_t credential[CREDENTIAL_BYTES_MAX];
    Fly__V1__SignedTrust *t = body->trust;

    t->credential = (ProtobufCBinaryData){credential_encode(&plain.identity.credential, credential),
                                          credential};
    node_sign(&plain.identity.keys, "flylight-trust-1",
              (struct fly_bytes){t->state.data, t->state.len}, t->signature.data);
}

static void test_only_key_holders_are_believed(void **state)
{
    const struct node_id gone = {.bytes = {1}};
    const struct node_id also_gone = {.bytes = {2}};

    open_cluster(*state);
    revoke_at(&first, &gone);
    (void)tell(&first, &second, damage_state);
    (void)tell(&first, &second, sign_as_plain_node);
    assert_true(key_store_accepts(second.store, &gone));

    /* a node that cannot sign relays, even after a restart */
    (void)tell(&first, &plain, NULL);
    reopen(&plain);
    (void)tell(&plain, &other_plain, NULL);
    (void)tell(&other_plain, &second, NULL);
    assert_false(key_store_accepts(second.store, &gone));

    /* a revoked key holder's change is ignored, and undone where only a follower had it */
    revoke_at(&first, &also_gone);
    (void)tell(&first, &plain, NULL);
    revoke_at(&second, &first.identity.credential.id);
    (void)tell(&plain, &second, NULL);
    (void)tell(&second, &plain, NULL);
    assert_true(key_store_accepts(second.store, &also_gone));
    assert_true(key_store_accepts(plain.store, &also_gone));
    assert_false(key_store_accepts(plain.store, &first.identity.credential.id));
    close_cluster();
}

static enum admission_outcome use(struct member *m, const struct join_token *token, uint8_t node)
{
    const struct admission_tags tags = {.known = world_tag_known, .user = &world};
    struct admission_request request = {.roles = PLAIN, .node = {.bytes = {node}}};
    uint32_t tag = 0;

    memcpy(request.id, token->id, sizeof request.id);
    memcpy(request.secret, token->secret, sizeof request.secret);
    return admission_book_admit(key_store_book(m->store), &request, &tags, world.now.wall_ms, &tag,
                                &error);
}

static void test_one_use_at_two_key_holders(void **state)
{
    struct join_token token;

    open_cluster(*state);
    expect_ok(admission_book_make(key_store_book(first.store), PLAIN, 3600000, 1, world.now.wall_ms,
                                  &token, &error));
    assert_int_equal(use(&second, &token, 1), ADMISSION_UNKNOWN);
    (void)tell(&first, &second, NULL);
    assert_int_equal(use(&first, &token, 1), ADMISSION_OK);
    assert_int_equal(use(&second, &token, 2), ADMISSION_OK);
    (void)tell(&first, &second, NULL);
    (void)tell(&second, &first, NULL);
    reopen(&first);
    for (uint8_t node = 1; node <= 3; node++) {
        assert_int_equal(use(&first, &token, node), ADMISSION_USED_UP);
        assert_int_equal(use(&second, &token, node), ADMISSION_USED_UP);
    }
    assert_int_equal(admission_book_digest(key_store_book(first.store), world.now.wall_ms),
                     admission_book_digest(key_store_book(second.store), world.now.wall_ms));
    assert_int_equal(admission_book_merge(key_store_book(first.store), "[{}]", 0, &error),
                     FLY_INVALID_ARGUMENT);
    close_cluster();
}

static void write_file(const struct member *m, const char *name, const char *text)
{
    expect_ok(folder_write(&m->identity.folder, name, text, strlen(text), &error));
}

static void test_interrupted_changes(void **state)
{
    const uint8_t seed[TOKEN_SEED_SIZE] = {7};
    struct token_secret_key next;
    struct token_secret_key found;
    char key[CLUSTER_FILE_MAX];
    char text[CLUSTER_FILE_MAX];

    open_cluster(*state);
    token_secret_key_from_seed(seed, &next);
    (void)issuer_key_encode(&next, key);

    write_file(&first, CLUSTER_NEXT_ISSUER_FILE, key); /* before the record */
    reopen(&first);
    expect_ok(identity_issuer(&first.identity, &found, &error));
    assert_memory_not_equal(&found, &next, sizeof next);

    struct cluster_record record = first.identity.record; /* after the record */
    record.issuer = token_public_key_of(&next);
    (void)cluster_record_encode(&record, text);
    write_file(&first, CLUSTER_NEXT_ISSUER_FILE, key);
    write_file(&first, CLUSTER_RECORD_FILE, text);
    reopen(&first);
    expect_ok(identity_issuer(&first.identity, &found, &error));
    assert_memory_equal(&found, &next, sizeof next);
    assert_false(folder_has(&first.identity.folder, CLUSTER_NEXT_ISSUER_FILE));

    expect_ok(identity_make_admission_keys(&plain.identity, &error)); /* half a promotion */
    (void)authority_key_encode(KEYFILE_KIND_ADMISSION, &plain.identity.admission.keys, text);
    write_file(&plain, KEYFILE_ADMISSION_KEY, text);
    reopen(&plain);
    assert_false(plain.identity.has_admission);

    struct key_store *store = NULL;
    write_file(&plain, KEY_STORE_FILE, "");
    assert_int_equal(key_store_open(&store, &plain.identity, &error), FLY_DATA_LOSS);
    close_cluster();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_PLACE(test_secrets_go_to_key_holders),
        WITH_PLACE(test_only_key_holders_are_believed),
        WITH_PLACE(test_one_use_at_two_key_holders),
        WITH_PLACE(test_interrupted_changes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
