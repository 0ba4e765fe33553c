/* renewal: a member gets another credential, by itself or with a token, and stays who it is. */
#include "tests/unit/support/join_world.h"

#include "node/statedir/renewal.h"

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
        assert_non_null(strstr(error.text, older == 0 ? "no later" : "older version"));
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

static void test_due(void **state)
{
    struct credential c = {.issued_ms = 1000, .expires_ms = 4000};
    struct credential seen;

    (void)state;
    assert_int_equal(renewal_due_ms(&c), 3000);
    member.credential = c;
    c.expires_ms = 9000;
    renewal_take(&member, &c);
    renewal_credential(&member, &seen);
    assert_int_equal(seen.expires_ms, 9000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_due),
        WITH_PLACE(test_who_gets_another),
        WITH_PLACE(test_worse_ones),
        WITH_PLACE(test_folder),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
