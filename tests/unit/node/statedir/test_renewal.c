/* renewal: a member gets another credential, by itself or with a token, and stays who it is. */
#include "tests/unit/support/join_world.h"

#include "node/statedir/renewal.h"
#include "proto/rpc/tls_ca.h"

#define DAY_MS INT64_C(86400000)

static struct join_world world;
static struct identity member;

/* What `asks` says to the founder at that time, and what comes of it, on the disk too. */
static enum fly_status ask(struct join_client *asks, const struct join_token *token, int64_t now_ms,
                           struct fly_error *error)
{
    static struct join_begin_answer begun;
    static struct join_admit_answer admitted;
    Fly__V1__JoinBeginRequest begin;
    Fly__V1__JoinAdmitRequest admit;

    world.now.wall_ms = now_ms;
    world.now.boot_ms += 1000; /* the rate */
    asks->token = token;
    join_client_begin(asks, &begin);
    enum fly_status status = join_server_begin(world.server, &begin, world.now, &begun, error);
    if (status == FLY_OK) {
        status = join_client_admit(asks, &begun.message, now_ms, &admit, error);
    }
    if (status == FLY_OK) {
        status = join_server_admit(world.server, &admit, world.now, &admitted, error);
    }
    if (status == FLY_OK) {
        status = join_client_welcome(asks, &admitted.message, now_ms, error);
    }
    return status == FLY_OK ? renewal_save(&member, error) : status;
}

static struct join_client client_of(const struct join_token *token, const char *name,
                                    uint32_t roles, int64_t now_ms)
{
    struct join_client client;

    assert_int_equal(join_client_init(&client, token, &member, name, roles, now_ms, NULL), FLY_OK);
    return client;
}

/* Node bob with the role peer; the folder is open. */
static void join_bob(const struct place *place, char dir[static 112])
{
    struct join_token token = world_token(&world, NODE_ROLE_PEER, 1, NULL);
    struct fly_error error = {.text = ""};

    (void)snprintf(dir, 112, "%s/bob", place->parent);
    assert_int_equal(identity_join_begin(dir, false, &member, NULL), FLY_OK);
    (void)fly_copy_string(member.settings.name, sizeof member.settings.name, "bob");
    struct join_client client = client_of(&token, "bob", NODE_ROLE_PEER, world.now.wall_ms);
    if (ask(&client, &token, world.now.wall_ms, &error) != FLY_OK ||
        identity_join_save(&member, world.now.wall_ms, &error) != FLY_OK) {
        fail_msg("%s", error.text);
    }
}

/* What a member knows of its cluster, and no token. */
static struct join_token no_token(void)
{
    struct join_token none = {.roles = NODE_ROLE_ALL, .expires_ms = INT64_MAX, .address_count = 1};

    (void)fly_copy_string(none.cluster, sizeof none.cluster, world.founder.record.id);
    join_token_ca_hash(world.founder.record.ca, none.ca_hash);
    return none;
}

static void test_who_gets_another(void **state)
{
    const int64_t day_ms = 86400000;
    const struct {
        const char *what;
        const char *name;
        uint32_t roles;
        int64_t day;
        bool token;
        bool of_founder; /* shows that one's credential */
        enum fly_status status;
    } rows[] = {
        {"in time, as what it is", "bob", NODE_ROLE_PEER, 300, false, false, FLY_OK},
        {"with another role", "bob", NODE_ROLE_EDGE, 300, false, false, FLY_PERMISSION_DENIED},
        {"under another name", "eve", NODE_ROLE_PEER, 300, false, false, FLY_PERMISSION_DENIED},
        {"too late", "bob", NODE_ROLE_PEER, 366, false, false, FLY_PERMISSION_DENIED},
        {"too late, with a token", "bob", NODE_ROLE_PEER, 366, true, false, FLY_OK},
        {"with another's", "bob", NODE_ROLE_PEER, 300, false, true, FLY_INVALID_ARGUMENT},
    };
    char dir[112];

    world_open(*state, "a", &world);
    const int64_t began_ms = world.now.wall_ms;
    join_bob(*state, dir);
    const struct credential first = member.credential;
    const struct join_token none = no_token();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        int64_t now_ms = began_ms + rows[i].day * day_ms;
        struct fly_error error = {.text = ""};
        member.credential = first;
        world.now.wall_ms = now_ms;
        assert_int_equal(identity_renew(&world.founder, now_ms, NULL), FLY_OK);
        const struct join_token token =
            rows[i].token ? world_token(&world, NODE_ROLE_PEER, 1, NULL) : none;
        struct join_client client = client_of(&token, rows[i].name, rows[i].roles, now_ms);
        client.again = true;
        client.held = rows[i].of_founder ? world.founder.credential : first;
        enum fly_status status = ask(&client, &token, now_ms, &error);
        if (status != rows[i].status) {
            fail_msg("%s: %s: %s", rows[i].what, fly_status_name(status), error.text);
        }
        if (status == FLY_OK) {
            assert_int_equal(member.credential.slice_tag, first.slice_tag);
            assert_true(member.credential.expires_ms > first.expires_ms);
        }
    }
    identity_close(&member);
    world_close(&world);
}

/* A node that admits may be of an older version, which knows of no renewing, or have a wrong clock:
 * what would take the slice away, or end sooner, is not taken. */
static void test_worse_ones(void **state)
{
    char dir[112];

    world_open(*state, "a", &world);
    const int64_t began_ms = world.now.wall_ms;
    join_bob(*state, dir);
    const struct credential first = member.credential;
    for (int older = 0; older < 2; older++) {
        const struct join_token token = world_token(&world, NODE_ROLE_PEER, 1, NULL);
        struct join_client client = client_of(&token, "bob", NODE_ROLE_PEER, began_ms);
        struct fly_error error = {.text = ""};
        struct join_begin_answer begun;
        struct join_admit_answer admitted;
        Fly__V1__JoinBeginRequest begin;
        Fly__V1__JoinAdmitRequest admit;
        member.credential = first;
        world.now.boot_ms += 1000;
        client.held = first;
        client.again = older == 0; /* the older one does not read the credential */
        join_client_begin(&client, &begin);
        assert_int_equal(join_server_begin(world.server, &begin, world.now, &begun, NULL), FLY_OK);
        assert_int_equal(join_client_admit(&client, &begun.message, began_ms, &admit, NULL),
                         FLY_OK);
        world.now.wall_ms = older == 0 ? began_ms - 86400000 : began_ms + 1000;
        assert_int_equal(join_server_admit(world.server, &admit, world.now, &admitted, NULL),
                         FLY_OK);
        world.now.wall_ms = began_ms;
        client.again = true;
        assert_int_equal(join_client_welcome(&client, &admitted.message, began_ms, &error),
                         FLY_UNAUTHENTICATED);
        assert_non_null(strstr(error.text, older == 0 ? "no later" : "wrong slice"));
    }
    identity_close(&member);
    world_close(&world);
}

/* Only a folder whose credential has run out may join once more. */
static void test_folder(void **state)
{
    struct fly_error error = {.text = ""};
    char dir[112];

    world_open(*state, "a", &world);
    int64_t now_ms = world.now.wall_ms;
    join_bob(*state, dir);
    const struct credential first = member.credential;
    identity_close(&member);
    assert_int_equal(renewal_begin(dir, now_ms, &member, &error), FLY_ALREADY_EXISTS);
    assert_non_null(strstr(error.text, "node bob"));
    assert_int_equal(identity_open_made(dir, first.expires_ms, &member, &error),
                     FLY_FAILED_PRECONDITION);
    assert_non_null(strstr(error.text, "create --roles peer`"));
    assert_non_null(strstr(error.text, "flynode join --state"));
    assert_int_equal(renewal_begin(dir, first.expires_ms, &member, &error), FLY_OK);
    assert_int_equal(member.credential.slice_tag, first.slice_tag);
    identity_close(&member);
    world_close(&world);
}

static enum fly_status renew_member(int64_t now_ms)
{
    const struct join_token none = no_token();
    struct join_client client = client_of(&none, "bob", NODE_ROLE_PEER, now_ms);
    struct fly_error error = {.text = ""};

    client.again = true;
    client.held = member.credential;
    return ask(&client, &none, now_ms, &error);
}

/* Whether a node or a client with this CA accepts the member. */
static bool is_accepted(const char *ca, int64_t now_ms)
{
    const struct cluster_record *record = &world.founder.record;
    struct x509_spki spki;

    assert_int_equal(x509_key_spki(member.tls.key, &spki, NULL), FLY_OK);
    return x509_verify(ca, member.tls.certificate, &spki, false, now_ms, NULL) == FLY_OK &&
           credential_verify(&member.credential, record->ca, record->id, now_ms, NULL) == FLY_OK;
}

/* Both nodes renew when it is due. Neither ever runs with certificates near their end. */
static void test_a_century(void **state)
{
    char founding[TLS_CA_TEXT_SIZE];
    char login[TLS_CA_TEXT_SIZE];
    char offered[X509_CERT_TEXT_SIZE];
    char dir[112];
    unsigned restarts = 0;
    unsigned replaced = 0;

    world_open(*state, "a", &world);
    const int64_t began_ms = world.now.wall_ms;
    join_bob(*state, dir);
    assert_true(tls_ca_find(member.tls.ca, member.record.tls_ca_hash, founding));
    memcpy(login, founding, sizeof login);
    struct x509_period in_use = x509_period_of(member.tls.ca, member.tls.certificate);
    int64_t now_ms = began_ms;
    while (now_ms < began_ms + 100 * IDENTITY_YEAR_MS) {
        now_ms += 300 * DAY_MS;
        assert_true(is_accepted(login, now_ms) && x509_period_has(in_use, now_ms));
        assert_true(renewal_is_due(&member.credential, in_use, now_ms));
        assert_int_equal(identity_renew(&world.founder, now_ms, NULL), FLY_OK);
        assert_int_equal(renew_member(now_ms), FLY_OK);
        const struct x509_period saved = x509_period_of(member.tls.ca, member.tls.certificate);
        assert_false(renewal_is_due(&member.credential, saved, now_ms));
        if (renewal_needs_restart(in_use, saved, 2 * IDENTITY_YEAR_MS, now_ms)) {
            in_use = saved;
            restarts++;
        }
        identity_ca_offer(&member.record, member.tls.ca, offered);
        assert_memory_equal(offered, founding, strlen(founding));
        const int64_t copy_end_ms = x509_period_of(login, NULL).until_ms;
        if (tls_ca_update(login, offered)) { /* the node can warn of the replaced copy's end */
            assert_int_equal(
                identity_ca_earlier_end_ms(&member.record, member.tls.ca, copy_end_ms - DAY_MS),
                copy_end_ms);
            assert_int_equal(identity_ca_earlier_end_ms(&member.record, member.tls.ca, copy_end_ms),
                             0);
            replaced++;
        }
        /* a device that has only the founding certificate works until that expires */
        assert_int_equal(is_accepted(founding, now_ms), now_ms < began_ms + 20 * IDENTITY_YEAR_MS);
    }
    assert_in_range(restarts, 10, 13);
    assert_int_equal(replaced, 10);
    identity_close(&member);
    assert_int_equal(identity_open_made(dir, now_ms, &member, NULL), FLY_OK);
    assert_true(is_accepted(member.tls.ca, now_ms));
    identity_close(&member);
    world_close(&world);
}

/* Anybody can offer a certificate with the CA's name and a later end. */
static void test_foreign_ca(void **state)
{
    struct x509_authority other;
    char known[TLS_CA_TEXT_SIZE];

    world_open(*state, "a", &world);
    assert_true(tls_ca_find(world.founder.tls.ca, world.founder.record.tls_ca_hash, known));
    assert_int_equal(x509_key_make(other.key, NULL), FLY_OK);
    assert_int_equal(x509_ca_make(&other, world.founder.record.id, X509_FROM_EPOCH,
                                  world.now.wall_ms + 50 * IDENTITY_YEAR_MS, NULL),
                     FLY_OK);
    assert_false(tls_ca_update(known, other.certificate));
    assert_false(tls_ca_update(known, "nonsense"));
    assert_false(tls_ca_is_same(known, other.certificate));
    assert_string_equal(known, world.founder.tls.ca);
    world_close(&world);
}

static bool always(void *user, const struct node_id *id)
{
    (void)user;
    (void)id;
    return true;
}

static void test_wrong_clocks(void **state)
{
    struct x509_spki spki;
    char dir[112];

    world_open(*state, "a", &world);
    const int64_t now_ms = world.now.wall_ms;
    const int64_t ahead_ms = now_ms + 300 * DAY_MS;
    join_bob(*state, dir);

    /* what is signed while the clocks are ahead is valid after the correction */
    assert_int_equal(identity_renew(&world.founder, ahead_ms, NULL), FLY_OK);
    assert_int_equal(renew_member(ahead_ms), FLY_OK);
    assert_true(is_accepted(member.tls.ca, now_ms));

    /* a certificate that begins in the future is replaced, and the node restarts */
    assert_int_equal(x509_key_spki(member.tls.key, &spki, NULL), FLY_OK);
    assert_int_equal(x509_node_make(&world.founder.admission.tls, &spki, "bob", ahead_ms,
                                    world.founder.admission.record.expires_ms,
                                    member.tls.certificate, NULL),
                     FLY_OK);
    const struct x509_period postdated = x509_period_of(member.tls.ca, member.tls.certificate);
    assert_false(is_accepted(member.tls.ca, now_ms));
    assert_true(renewal_is_due(&member.credential, postdated, now_ms));
    assert_false(renewal_is_due(&member.credential, postdated, DAY_MS));
    assert_int_equal(renew_member(now_ms), FLY_OK);
    assert_true(is_accepted(member.tls.ca, now_ms));
    assert_true(renewal_needs_restart(
        postdated, x509_period_of(member.tls.ca, member.tls.certificate), 0, now_ms));

    /* a clock that is behind shortens nothing */
    const struct credential before = world.founder.credential;
    assert_int_equal(identity_renew(&world.founder, DAY_MS, NULL), FLY_OK);
    assert_int_equal(world.founder.credential.expires_ms, before.expires_ms);
    assert_int_equal(world.founder.admission.record.expires_ms, before.admission.expires_ms);

    /* a jump ends the credential of a node that is still a member */
    const int64_t jumped_ms = now_ms + 5 * IDENTITY_YEAR_MS;
    assert_int_equal(identity_renew(&world.founder, jumped_ms, NULL), FLY_OK);
    assert_int_equal(renew_member(jumped_ms), FLY_PERMISSION_DENIED);
    join_server_destroy(world.server);
    world.hooks.seen_lately = always;
    world.server = join_server_create(&world.founder, world.book, &world.hooks);
    assert_int_equal(renew_member(jumped_ms), FLY_OK);
    identity_close(&member);
    world_close(&world);
}

static void test_joined_while_behind(void **state)
{
    char dir[112];

    world_open(*state, "a", &world);
    const int64_t now_ms = world.now.wall_ms;
    world.now.wall_ms -= 2 * IDENTITY_YEAR_MS;
    join_bob(*state, dir);
    assert_false(is_accepted(member.tls.ca, now_ms));
    assert_int_equal(renew_member(now_ms), FLY_OK);
    assert_true(is_accepted(member.tls.ca, now_ms));
    identity_close(&member);
    world_close(&world);
}

static void test_due(void **state)
{
    struct credential c = {.issued_ms = 1000, .expires_ms = 4000};
    struct credential seen;

    (void)state;
    assert_int_equal(renewal_due_ms(&c), 3000);
    member.credential = c;
    world.founder.credential = (struct credential){.issued_ms = 1000, .expires_ms = 9000};
    renewal_take(&member, &world.founder);
    renewal_credential(&member, &seen);
    assert_int_equal(seen.expires_ms, 9000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_due),    WITH_PLACE(test_who_gets_another),
        WITH_PLACE(test_worse_ones),   WITH_PLACE(test_folder),
        WITH_PLACE(test_a_century),    WITH_PLACE(test_foreign_ca),
        WITH_PLACE(test_wrong_clocks), WITH_PLACE(test_joined_while_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
