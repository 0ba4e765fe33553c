/* The nng door: what each message is answered with, and what cuts a connection. */
#include <arpa/inet.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fly/v1/health.pb-c.h"
#include "proto/auth/reserve.h"
#include "proto/auth/token_claims.h"
#include "proto/gateway/door_pool.h"
#include "tests/unit/support/door_world.h"

enum { MIB = 1 << 20 };

static const uint8_t id[4] = {0x80, 1, 2, 3};
static const uint8_t through_devices[12] = {0, 0, 0, 7, 0, 0, 0, 9, 0xff, 0, 0, 1};

/* Answers with its own payload. */
static Fly__V1__NngRequest echo(uint8_t *body, size_t max)
{
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    Fly__V1__EchoMessage message = FLY__V1__ECHO_MESSAGE__INIT;

    message.payload = (ProtobufCBinaryData){2, (uint8_t *)(uintptr_t) "hi"};
    request.method = (char *)(uintptr_t) "fly.v1.Health/Echo";
    request.body = (ProtobufCBinaryData){fly__v1__echo_message__get_packed_size(&message), body};
    FLY_CHECK(request.body.len <= max);
    (void)fly__v1__echo_message__pack(&message, body);
    return request;
}

static Fly__V1__NngReply *call(int fd, const Fly__V1__NngRequest *request)
{
    size_t size = fly__v1__nng_request__get_packed_size(request);
    uint8_t *bytes = malloc(size + 1);

    FLY_CHECK(bytes != NULL);
    (void)fly__v1__nng_request__pack(request, bytes);
    door_world_say(fd, id, sizeof id, bytes, size, 0);
    free(bytes);
    return door_world_hear(fd, id, sizeof id);
}

static void expect_echo(int fd)
{
    uint8_t body[32];
    const Fly__V1__NngRequest request = echo(body, sizeof body);
    Fly__V1__NngReply *reply = call(fd, &request);

    assert_non_null(reply);
    assert_int_equal(reply->status, FLY_OK);
    assert_int_equal(reply->body.len, request.body.len);
    assert_memory_equal(reply->body.data, body, request.body.len);
    fly__v1__nng_reply__free_unpacked(reply, NULL);
}

static void test_answers(void **state)
{
    static const struct {
        const char *what;
        uint32_t version;
        const char *method;
        const char *body;
        enum fly_status status;
        const char *words;
    } rows[] = {
        {"as gRPC writes it", 1, "/fly.v1.Health/Echo", "", FLY_OK, ""},
        {"a newer version", 2, "fly.v1.Health/Echo", "", FLY_UNIMPLEMENTED, "version 2"},
        {"unknown", 0, "fly.v1.Health/Eco", "", FLY_UNIMPLEMENTED,
         "unknown method 'fly.v1.Health/Eco'"},
        {"not served here", 0, "fly.v1.Edge/List", "", FLY_UNIMPLEMENTED, "no such method"},
        {"a stream", 0, "fly.v1.Health/Watch", "", FLY_UNIMPLEMENTED, "is a streaming method"},
        {"no protobuf", 0, "fly.v1.Health/Echo", "\x0a\x7f!", FLY_INTERNAL, ""},
    };
    const struct door_world *w = *state;
    int fd = door_world_dial(w);

    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
        request.version = rows[i].version;
        request.method = (char *)(uintptr_t)rows[i].method;
        request.body =
            (ProtobufCBinaryData){strlen(rows[i].body), (uint8_t *)(uintptr_t)rows[i].body};
        Fly__V1__NngReply *reply = call(fd, &request);
        if (reply == NULL || reply->status != rows[i].status ||
            strstr(reply->message, rows[i].words) == NULL ||
            reply->untouched != (rows[i].status != FLY_OK)) {
            fail_msg("%s: %u '%s'", rows[i].what, reply != NULL ? reply->status : 99,
                     reply != NULL ? reply->message : "cut");
        }
        fly__v1__nng_reply__free_unpacked(reply, NULL);
    }
    expect_echo(fd);
    (void)close(fd);
}

/* Another edge, or this one before a restart, may have executed an earlier copy. */
static void test_a_refused_change_is_not_untouched(void **state)
{
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    int fd = door_world_dial(*state);

    request.method = "fly.v1.Edge/Launch";
    Fly__V1__NngReply *reply = call(fd, &request);
    assert_non_null(reply);
    assert_int_equal(reply->status, FLY_UNIMPLEMENTED);
    assert_false(reply->untouched);
    fly__v1__nng_reply__free_unpacked(reply, NULL);
    (void)close(fd);
}

static void test_hello(void **state)
{
    const Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    int fd = door_world_dial(*state);
    Fly__V1__NngReply *reply = call(fd, &request);

    assert_non_null(reply);
    assert_int_equal(reply->status, FLY_OK); /* this server's HELLO says nothing */
    fly__v1__nng_reply__free_unpacked(reply, NULL);
    (void)close(fd);
}

static void test_way_back(void **state)
{
    int fd = door_world_dial(*state);

    door_world_say(fd, through_devices, sizeof through_devices, "\xff", 1, 0);
    Fly__V1__NngReply *reply = door_world_hear(fd, through_devices, sizeof through_devices);
    assert_non_null(reply);
    assert_int_equal(reply->status, FLY_INVALID_ARGUMENT);
    fly__v1__nng_reply__free_unpacked(reply, NULL);
    (void)close(fd);
}

/* Larger than the server takes: passed over, and the connection stands. */
static void test_large(void **state)
{
    int fd = door_world_dial(*state);
    uint8_t *large = calloc(1, 16 * MIB - 4);

    assert_non_null(large);
    for (size_t size = 2 * MIB; size <= 16 * MIB; size *= 8) {
        door_world_say(fd, id, sizeof id, large, size - sizeof id, 0);
        Fly__V1__NngReply *reply = door_world_hear(fd, id, sizeof id);
        assert_non_null(reply);
        assert_int_equal(reply->status, FLY_RESOURCE_EXHAUSTED);
        fly__v1__nng_reply__free_unpacked(reply, NULL);
        expect_echo(fd);
    }
    free(large);
    (void)close(fd);
}

static void expect_cut(int fd)
{
    uint8_t byte = 0;

    assert_true(recv(fd, &byte, 1, 0) <= 0);
    (void)close(fd);
}

static void test_cut(void **state)
{
    static const uint8_t no_end[64];
    const struct door_world *w = *state;
    uint8_t greeting[SP_GREETING_SIZE];

    int fd = door_world_dial(w);
    door_world_say(fd, id, sizeof id, "", 0, 16 * MIB);
    expect_cut(fd);
    fd = door_world_dial(w);
    door_world_say(fd, no_end, sizeof no_end, "", 0, 0);
    expect_cut(fd);

    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(fd, (const struct sockaddr *)&w->address, sizeof w->address), 0);
    sp_greeting(SP_SUB, greeting);
    assert_int_equal(send(fd, greeting, sizeof greeting, MSG_NOSIGNAL), sizeof greeting);
    while (recv(fd, greeting, sizeof greeting, 0) > 0) { /* its own greeting may come first */
    }
    (void)close(fd);
}

/* Many in flight on one connection, and callers that leave before their answers come. */
static void test_many(void **state)
{
    uint8_t body[32];
    uint8_t bytes[128];
    const Fly__V1__NngRequest request = echo(body, sizeof body);
    size_t size = fly__v1__nng_request__pack(&request, bytes);

    for (unsigned round = 0; round < 20; round++) {
        int fd = door_world_dial(*state);
        for (uint8_t i = 0; i < 64; i++) {
            const uint8_t head[4] = {0x80, 0, 0, i};
            door_world_say(fd, head, sizeof head, bytes, size, 0);
        }
        for (uint8_t i = 0; i < 64 && round % 2 == 0; i++) {
            Fly__V1__NngReply *reply = door_world_hear(fd, NULL, sizeof id);
            assert_non_null(reply);
            fly__v1__nng_reply__free_unpacked(reply, NULL);
        }
        (void)close(fd);
    }
}

/* More tokens than places: those that are idle go. */
static void test_tokens(void **state)
{
    uint8_t body[32];
    Fly__V1__NngRequest request = echo(body, sizeof body);
    int fd = door_world_dial(*state);

    for (unsigned i = 0; i < 3 * DOOR_TOKENS_MAX; i++) {
        char token[16];
        (void)snprintf(token, sizeof token, "token-%u", i);
        request.token = token;
        Fly__V1__NngReply *reply = call(fd, &request);
        assert_non_null(reply);
        assert_int_equal(reply->status, FLY_OK);
        fly__v1__nng_reply__free_unpacked(reply, NULL);
    }
    (void)close(fd);
}

static struct door_lease leases[4 * DOOR_TOKENS_MAX];
static unsigned lease_count;
static sem_t leased;

static void on_leased(struct door_lease *lease, const struct rpc_reply *refusal)
{
    FLY_CHECK(refusal == NULL && lease->channel != NULL);
    (void)sem_post(&leased);
}

/* Begins calls, each with a new token, until the pool refuses one. Returns their number. */
static unsigned hold_channels(struct door_pool *pool, const char *subject, uint32_t scopes)
{
    static const uint8_t seed[TOKEN_SEED_SIZE];
    struct token_claims claims = {
        .issued_ms = 1000, .not_before_ms = 1000, .expires_ms = 2000, .scopes = scopes};
    char token[TOKEN_TEXT_MAX + 1];
    struct door_client client = {.token = token, .remote = "", .may_open = true};
    struct token_secret_key key;
    struct fly_error error;

    token_secret_key_from_seed(seed, &key);
    (void)fly_copy_string(claims.subject, sizeof claims.subject, subject);
    for (unsigned held = 0;; held++, lease_count++) {
        assert_true(lease_count < FLY_ARRAY_COUNT(leases));
        (void)snprintf(claims.id, sizeof claims.id, "%032u", lease_count);
        assert_int_equal(
            token_claims_sign(&claims, &key, "0123456789abcdef0123456789abcdef", token, &error),
            FLY_OK);
        leases[lease_count].ready = on_leased;
        if (door_pool_acquire(pool, &client, &leases[lease_count], &error) != FLY_OK) {
            return held;
        }
        assert_int_equal(sem_wait(&leased), 0);
    }
}

/* A user with many tokens leaves channels for other users, and all users leave some for admins. */
static void test_reserve(void **state)
{
    struct door_world w = {0};
    char other[] = "user-a";

    (void)state;
    assert_int_equal(sem_init(&leased, 0, 0), 0);
    door_world_open(&w, "reserve");
    struct door_pool *pool = door_pool_create(&(struct door_pool_config){
        .server = "inproc://reserve", .agent = "test", .channels_max = DOOR_TOKENS_MAX});
    assert_int_equal(hold_channels(pool, "bob", TOKEN_SCOPE_WATCH), DOOR_TOKENS_MAX);
    assert_int_equal(hold_channels(pool, "eve", TOKEN_SCOPE_WATCH), RESERVE_OF_HOLDER);
    while (hold_channels(pool, other, TOKEN_SCOPE_WATCH) > 0) {
        other[5]++;
    }
    assert_int_equal(hold_channels(pool, "ada", TOKEN_SCOPE_ADMIN),
                     RESERVE_TOTAL - RESERVE_ADMITS_USERS);
    while (lease_count > 0) {
        door_pool_release(&leases[--lease_count]);
    }
    door_pool_destroy(pool);
    door_world_close(&w);
}

/* What the door lets in with the words around it, and the server does not take. */
static void test_too_large_for_the_server(void **state)
{
    int fd = door_world_dial(*state);
    uint8_t *body = calloc(1, MIB);
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    Fly__V1__EchoMessage message = FLY__V1__ECHO_MESSAGE__INIT;

    assert_non_null(body);
    message.payload = (ProtobufCBinaryData){MIB - 4, body};
    request.method = (char *)(uintptr_t) "fly.v1.Health/Echo";
    request.body.len = fly__v1__echo_message__get_packed_size(&message);
    request.body.data = malloc(request.body.len);
    assert_non_null(request.body.data);
    (void)fly__v1__echo_message__pack(&message, request.body.data);
    Fly__V1__NngReply *reply = call(fd, &request);
    assert_non_null(reply);
    assert_int_equal(reply->status, FLY_INVALID_ARGUMENT);
    assert_non_null(strstr(reply->message, "size limit"));
    fly__v1__nng_reply__free_unpacked(reply, NULL);
    free(request.body.data);
    free(body);
    (void)close(fd);
}

/* Strangers who promise large requests and send none keep nobody out. */
static void test_promises(void **state)
{
    int fds[160];

    for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
        fds[i] = door_world_dial(*state);
        door_world_say(fds[i], id, sizeof id, "", 0, MIB - sizeof id);
    }
    int fd = door_world_dial(*state);
    for (unsigned i = 0; i < 100; i++) { /* while the door reads the promises */
        expect_echo(fd);
    }
    (void)close(fd);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
        (void)close(fds[i]);
    }
}

struct doorkeeper {
    struct rpc_hello *hello;
    sem_t asked;
};

static void keep_waiting(void *user, struct rpc_hello *hello)
{
    struct doorkeeper *keeper = user;

    keeper->hello = hello;
    (void)sem_post(&keeper->asked);
}

/* The door goes while a token's first calls wait for the server to know it. */
static void test_close_early(void **state)
{
    struct doorkeeper keeper = {.hello = NULL};
    struct door_world w = {.on_hello = keep_waiting, .user = &keeper};
    uint8_t body[32];
    uint8_t bytes[128];
    const Fly__V1__NngRequest request = echo(body, sizeof body);
    size_t size = fly__v1__nng_request__pack(&request, bytes);

    (void)state;
    assert_int_equal(sem_init(&keeper.asked, 0, 0), 0);
    door_world_open(&w, "test-door-early");
    int fd = door_world_dial(&w);
    for (unsigned i = 0; i < 3; i++) {
        door_world_say(fd, id, sizeof id, bytes, size, 0);
    }
    assert_int_equal(sem_wait(&keeper.asked), 0);
    door_destroy(w.door);
    w.door = NULL;
    rpc_hello_refuse(keeper.hello, FLY_UNAVAILABLE, "too late", (struct fly_bytes){.size = 0});
    door_world_close(&w);
    (void)close(fd);
    assert_int_equal(sem_destroy(&keeper.asked), 0);
}

/* The door goes while calls of many tokens are at every step of their way. */
static void test_close_busy(void **state)
{
    uint8_t body[32];
    uint8_t bytes[128];
    Fly__V1__NngRequest request = echo(body, sizeof body);
    int fds[4];

    (void)state;
    for (unsigned round = 0; round < 20; round++) {
        struct door_world w = {.on_hello = NULL};
        door_world_open(&w, "test-door-busy");
        for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
            fds[i] = door_world_dial(&w);
        }
        for (unsigned i = 0; i < 20 * round; i++) {
            char token[16];
            (void)snprintf(token, sizeof token, "token-%u", i / 2);
            request.token = token;
            size_t size = fly__v1__nng_request__pack(&request, bytes);
            door_world_say(fds[i % FLY_ARRAY_COUNT(fds)], id, sizeof id, bytes, size, 0);
        }
        door_world_close(&w);
        for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
            (void)close(fds[i]);
        }
    }
}

static int dial_from(const struct door *door, const char *address)
{
    struct sockaddr_in at = {.sin_family = AF_INET};
    const int small = 4096;
    uint8_t greeting[SP_GREETING_SIZE];
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(inet_pton(AF_INET, address, &at.sin_addr), 1);
    assert_int_equal(bind(fd, (const struct sockaddr *)&at, sizeof at), 0);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof small);
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    at.sin_port = htons((uint16_t)strtoul(strrchr(door_url(door), ':') + 1, NULL, 10));
    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    sp_greeting(SP_REQ, greeting);
    assert_int_equal(send(fd, greeting, sizeof greeting, MSG_NOSIGNAL), sizeof greeting);
    assert_int_equal(recv(fd, greeting, sizeof greeting, MSG_WAITALL), sizeof greeting);
    return fd;
}

/* A whole message, with its length and head, that asks for an echo of so many bytes. */
static struct fly_bytes large_echo(size_t size)
{
    Fly__V1__NngRequest request = FLY__V1__NNG_REQUEST__INIT;
    Fly__V1__EchoMessage message = FLY__V1__ECHO_MESSAGE__INIT;
    uint8_t *payload = calloc(2, size + 64);
    uint8_t *bytes = malloc(size + 256);

    FLY_CHECK(payload != NULL && bytes != NULL);
    message.payload = (ProtobufCBinaryData){size, payload};
    request.method = (char *)(uintptr_t) "fly.v1.Health/Echo";
    request.body.data = payload + size;
    request.body.len = fly__v1__echo_message__pack(&message, request.body.data);
    size = sizeof id + fly__v1__nng_request__pack(&request, bytes + SP_LENGTH_SIZE + sizeof id);
    const uint64_t length = htobe64(size);
    memcpy(bytes, &length, sizeof length);
    memcpy(bytes + SP_LENGTH_SIZE, id, sizeof id);
    free(payload);
    return (struct fly_bytes){bytes, SP_LENGTH_SIZE + size};
}

/* False: the door has closed the connection. */
static bool send_whole(int fd, struct fly_bytes message)
{
    return send(fd, message.data, message.size, MSG_NOSIGNAL) == (ssize_t)message.size;
}

/* The door closes one of its connections before they can spend the budget of other addresses. */
static void test_an_address_that_does_not_read(void **state)
{
    const struct door_config config = {
        .url = "tcp://127.0.0.1:0", .server = "inproc://test-door", .out_total_max = MIB};
    const struct fly_bytes message = large_echo(MIB / 16);
    struct fly_error error;
    struct door *door = NULL;
    int deaf[8];
    size_t open = 0;

    (void)state;
    assert_int_equal(door_create(&door, &config, &error), FLY_OK);
    const int other = dial_from(door, "127.0.0.2");
    for (; open < 8; open++) {
        deaf[open] = dial_from(door, "127.0.0.3");
    }
    for (size_t turn = 0; open == 8; turn++) {
        open -= send_whole(deaf[turn % 8], message) ? 0 : 1;
        assert_true(send_whole(other, message));
        Fly__V1__NngReply *reply = door_world_hear(other, id, sizeof id);
        assert_non_null(reply);
        assert_int_equal(reply->status, FLY_OK);
        fly__v1__nng_reply__free_unpacked(reply, NULL);
    }
    for (size_t i = 0; i < 8; i++) {
        (void)close(deaf[i]);
    }
    (void)close(other);
    free((void *)(uintptr_t)message.data);
    door_destroy(door);
}

static int setup(void **state)
{
    static struct door_world world;

    door_world_open(&world, "test-door");
    *state = &world;
    return 0;
}

static int teardown(void **state)
{
    door_world_close(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers),

        cmocka_unit_test(test_a_refused_change_is_not_untouched),
        cmocka_unit_test(test_hello),
        cmocka_unit_test(test_way_back),
        cmocka_unit_test(test_large),
        cmocka_unit_test(test_cut),
        cmocka_unit_test(test_many),
        cmocka_unit_test(test_tokens),
        cmocka_unit_test(test_close_early),
        cmocka_unit_test(test_close_busy),
        cmocka_unit_test(test_too_large_for_the_server),
        cmocka_unit_test(test_promises),
        cmocka_unit_test(test_reserve),
        cmocka_unit_test(test_an_address_that_does_not_read),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
