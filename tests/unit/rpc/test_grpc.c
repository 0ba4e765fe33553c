/* The gRPC listener: statuses, flow control, deadlines, cancellation, limits and shutdown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <endian.h>
#include <stdatomic.h>

#include "fly/v1/work.rpc.h"
#include "proto/auth/token_claims.h"
#include "proto/base/clock.h"
#include "tests/unit/support/grpc_world.h"
#include "tests/unit/support/h2_client.h"

#define BYTES(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define EMPTY BYTES("\0\0\0\0\0")
#define ECHO "/fly.v1.Health/Echo"
#define CHECK "/grpc.health.v1.Health/Check"
#define HANG "/fly.v1.Work/Read" /* is answered only when it is cancelled */
#define UNTIL(client, condition)                                                                   \
    for (int64_t until_ms = fly_clock_boot_ms() + 120000; !(condition); h2_turn(client)) {         \
        assert_true(fly_clock_boot_ms() < until_ms);                                               \
    }

enum { MIB = 1 << 20, PART = 16 << 10, PARTS = 256, PART_ON_WIRE = 5 + 4 + PART };

static atomic_uint hanging;   /* calls of HANG at the server */
static atomic_uint log_parts; /* that the server has sent */
static atomic_uint logs_cancelled;
static atomic_bool exec_reads;
static uint8_t large[PARTS * PART_ON_WIRE];

/* Tokens that begin with "bad" are rejected. */
static void on_hello(void *user, struct rpc_hello *hello)
{
    static char peer;
    struct fly_bytes bytes = rpc_hello_bytes(hello);

    (void)user;
    if (memmem(bytes.data, bytes.size, "bad", 3) != NULL) {
        rpc_hello_refuse(hello, FLY_UNAUTHENTICATED, "100% bad \xff", (struct fly_bytes){0});
    } else {
        rpc_hello_accept(hello, (struct fly_bytes){0}, bytes.data[0] == '\n' ? &peer : NULL);
    }
}

static void on_call(void *user, struct rpc_call *call)
{
    (void)user, (void)call;
    hanging++;
}

static void on_cancel(void *user, struct rpc_call *call)
{
    (void)user;
    if (rpc_call_method(call) == &rpc_work_read) {
        rpc_call_fail(call, FLY_CANCELLED, "cancelled", (struct fly_bytes){0});
        hanging--;
    }
}

static void send_logs(void *user, struct rpc_call *call, const Fly__V1__LogsRequest *request)
{
    static uint8_t text[PART];
    Fly__V1__LogsReply reply = FLY__V1__LOGS_REPLY__INIT;
    unsigned sent = 0;

    (void)user, (void)request;
    reply.text = (ProtobufCBinaryData){sizeof text, text};
    for (; sent < PARTS && rpc_call_send_wait(call, &reply.base, -1) == FLY_OK; sent++) {
        log_parts++;
    }
    logs_cancelled += sent < PARTS ? 1 : 0;
    rpc_call_fail(call, FLY_DATA_LOSS, "after the messages", (struct fly_bytes){0});
}

/* Returns the input as output, once `exec_reads` is set. */
static void echo_input(void *user, struct rpc_call *call)
{
    Fly__V1__ExecReply reply = FLY__V1__EXEC_REPLY__INIT;
    struct rpc_reply next;

    (void)user;
    while (!exec_reads) {
        (void)poll(NULL, 0, 5);
    }
    while (rpc_call_next(call, -1, &next) == RPC_NEXT_MESSAGE) {
        reply.output = ((const Fly__V1__ExecRequest *)next.message)->input;
        (void)rpc_call_send_wait(call, &reply.base, -1);
        rpc_reply_fini(&next);
    }
    rpc_reply_fini(&next);
    rpc_call_reply(call, NULL);
}

static void open_world(struct grpc_world *w, struct h2_client *c)
{
    static const struct rpc_method *const methods[] = {&rpc_work_read};

    w->edge = (struct rpc_edge_handlers){.logs = send_logs, .exec = echo_input};
    w->workers = w->workers > 0 ? w->workers : 2;
    w->methods = methods;
    w->method_count = 1;
    w->on_hello = on_hello;
    w->on_call = on_call;
    w->on_cancel = on_cancel;
    log_parts = 0;
    logs_cancelled = 0;
    grpc_world_open(w);
    h2_open(c, grpc_world_dial(w));
}

static void close_world(struct grpc_world *w, struct h2_client *c)
{
    h2_close(c);
    grpc_world_close(w);
    assert_int_equal(hanging, 0);
}

/* A message whose field holds `size` zeros, for sizes from 16 KiB to 2 MiB. */
static struct fly_bytes put_message(uint8_t *out, uint8_t field, uint32_t size)
{
    const uint8_t head[] = {(uint8_t)(field << 3 | 2), (uint8_t)(size | 0x80),
                            (uint8_t)(size >> 7 | 0x80), (uint8_t)(size >> 14)};
    uint32_t length = htobe32(size + (uint32_t)sizeof head);

    memset(out, 0, 5 + sizeof head + size);
    memcpy(out + 1, &length, sizeof length);
    memcpy(out + 5, head, sizeof head);
    return (struct fly_bytes){out, 5 + sizeof head + size};
}

static void assert_serves(struct h2_client *c, const char *token)
{
    struct h2_call call = {.path = CHECK, .token = token, .body = EMPTY};

    h2_start(c, &call);
    assert_int_equal(h2_wait(c, &call), FLY_OK);
    assert_int_equal(call.received, 7);
}

static void test_statuses(void **state)
{
    static char long_value[GRPC_HEADERS_MAX];
    static const struct {
        const char *what;
        const char *path, *token, *name, *value;
        struct fly_bytes body;
        int status;
        const char *words;
    } rows[] = {
        {"echo", ECHO, "t", NULL, NULL, BYTES("\0\0\0\0\3\n\1x"), 0, ":status: 200"},
        {"+proto", ECHO, "t", "content-type", "application/grpc+proto", EMPTY, 0, ""},
        {"lower-case scheme", ECHO, NULL, "authorization", "bearer  t", EMPTY, 0, ""},
        {"longest timeout", ECHO, "t", "grpc-timeout", "99999999H", EMPTY, 0, ""},
        {"expired", ECHO, "t", "grpc-timeout", "0n", EMPTY, 4, "fly-not-executed: true"},
        {"timeout unit", ECHO, "t", "grpc-timeout", "5s", EMPTY, 13, "grpc-timeout"},
        {"timeout digits", ECHO, "t", "grpc-timeout", "123456789S", EMPTY, 13, "grpc-timeout"},
        {"GET", ECHO, "t", ":method", "GET", EMPTY, 13, ":status: 405"},
        {"JSON", ECHO, "t", "content-type", "application/grpc+json", EMPTY, 13, ":status: 415"},
        {"gzip", ECHO, "t", "grpc-encoding", "gzip", EMPTY, 12, "grpc-accept-encoding: identity"},
        {"large headers", ECHO, "t", "x", long_value, EMPTY, 8, "16 KiB"},
        {"unknown method", "/fly.v1.Edge/No", "t", NULL, NULL, EMPTY, 12, "fly.v1.Edge/No"},
        {"no token", HANG, NULL, NULL, NULL, EMPTY, 16, "needs a token"},
        {"basic", ECHO, NULL, "authorization", "Basic eA==", EMPTY, 16, "Bearer TOKEN"},
        {"rejected token", ECHO, "bad", NULL, NULL, EMPTY, 16, "message: 100%25 bad ?\n"},
        {"no message", ECHO, "t", NULL, NULL, BYTES(""), 12, "exactly one"},
        {"two messages", ECHO, "t", NULL, NULL, BYTES("\0\0\0\0\0\0\0\0\0\0"), 12, "exactly one"},
        {"cut prefix", ECHO, "t", NULL, NULL, BYTES("\0\0"), 13, "middle of a message"},
        {"cut message", ECHO, "t", NULL, NULL, BYTES("\0\0\0\0\2\n"), 13, "middle of a message"},
        {"compressed", ECHO, "t", NULL, NULL, BYTES("\1\0\0\0\0"), 13, "compressed"},
        {"not protobuf", ECHO, "t", NULL, NULL, BYTES("\0\0\0\0\1\xff"), 13, "not-executed"},
        {"4 GiB", ECHO, "t", NULL, NULL, BYTES("\0\xff\xff\xff\xff"), 8, "1 MiB"},
        {"64 KiB, anonymous", CHECK, NULL, NULL, NULL, BYTES("\0\0\1\0\0"), 8, "32 KiB"},
        {"server's error", CHECK, NULL, NULL, NULL, BYTES("\0\0\0\0\3\n\1x"), 5, "details-bin"},
        {"bad stream message", "/fly.v1.Edge/Exec", "t", NULL, NULL, BYTES("\0\0\0\0\1\xff"), 13,
         ""},
    };
    struct grpc_world w = {0};
    struct h2_client c;

    (void)state;
    memset(long_value, 'x', sizeof long_value - 1);
    exec_reads = true;
    open_world(&w, &c);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct h2_call call = {.path = rows[i].path,
                               .token = rows[i].token,
                               .name = rows[i].name,
                               .value = rows[i].value,
                               .body = rows[i].body};
        h2_start(&c, &call);
        if (h2_wait(&c, &call) != rows[i].status || strstr(call.headers, rows[i].words) == NULL) {
            fail_msg("%s: %s", rows[i].what, call.headers);
        }
    }
    close_world(&w, &c);
}

static void test_large_messages(void **state)
{
    struct grpc_world w = {0};
    struct h2_client c;
    struct h2_call fits = {.path = ECHO, .token = "t", .body = put_message(large, 1, MIB - 100)};

    (void)state;
    open_world(&w, &c);
    h2_start(&c, &fits);
    assert_int_equal(h2_wait(&c, &fits), FLY_OK);
    assert_int_equal(fits.received, MIB - 100 + 9);
    struct h2_call over = {.path = ECHO, .token = "t", .body = put_message(large, 1, MIB)};
    h2_start(&c, &over);
    assert_int_equal(h2_wait(&c, &over), FLY_RESOURCE_EXHAUSTED);
    assert_true(over.body.size > 0); /* refused from its prefix */
    assert_serves(&c, "t");
    close_world(&w, &c);
}

/* The stalled streams hold more than the default window of the channel that they share. */
static void test_stalled_readers(void **state)
{
    enum { READERS = 24, BUFFERED_PARTS_MAX = 20 };
    static struct h2_call calls[READERS + 1];
    struct grpc_world w = {.workers = READERS + 1};
    struct h2_client c;

    (void)state;
    open_world(&w, &c);
    for (size_t i = 0; i <= READERS; i++) {
        calls[i] = (struct h2_call){
            .path = "/fly.v1.Edge/Logs", .token = "t", .body = EMPTY, .stalled = i < READERS};
        h2_start(&c, &calls[i]);
        UNTIL(&c, calls[i].received >= 65535);
    }
    assert_int_equal(h2_wait(&c, &calls[READERS]), FLY_DATA_LOSS);
    assert_int_equal(calls[READERS].received, sizeof large);
    assert_true(log_parts <= PARTS + READERS * BUFFERED_PARTS_MAX);
    h2_resume(&c, &calls[0]);
    assert_int_equal(h2_wait(&c, &calls[0]), FLY_DATA_LOSS);
    assert_int_equal(calls[0].received, sizeof large);
    assert_int_equal(nghttp2_submit_rst_stream(c.session, 0, calls[1].id, NGHTTP2_CANCEL), 0);
    UNTIL(&c, logs_cancelled == 1);
    close_world(&w, &c);
    assert_int_equal(logs_cancelled, READERS - 1);
}

static void make_token(const char *subject, const char *id, char out[static TOKEN_TEXT_MAX + 1])
{
    static const uint8_t seed[32] = {1};
    struct token_claims claims = {.issued_ms = 1800000000000,
                                  .not_before_ms = 1800000000000,
                                  .expires_ms = 1900000000000,
                                  .scopes = TOKEN_SCOPE_READ};
    struct token_secret_key key;

    (void)fly_copy_string(claims.subject, sizeof claims.subject, subject);
    (void)fly_copy_string(claims.id, sizeof claims.id, id);
    token_secret_key_from_seed(seed, &key);
    assert_int_equal(
        token_claims_sign(&claims, &key, "00000000000000000000000000000000", out, NULL), FLY_OK);
}

/* Whether a large echo begins to arrive. Nobody reads the rest. */
static bool gets_unread_reply(struct h2_client *c, struct h2_call *call, const char *token)
{
    *call = (struct h2_call){
        .path = ECHO, .token = token, .body = put_message(large, 1, MIB - 100), .stalled = true};
    h2_start(c, call);
    UNTIL(c, call->received > 0 || call->closed);
    return call->received > 0;
}

/* More tokens and connections give a user no more room. */
static void test_unread_replies_fail_only_their_user(void **state)
{
    enum { OF_CONNECTION = 55, OF_USER = 96 };
    static struct h2_call calls[2 * OF_CONNECTION + 1];
    static char tokens[3][TOKEN_TEXT_MAX + 1];
    struct grpc_world w = {0};
    struct h2_client c[3];
    size_t unread = 0;

    (void)state;
    make_token("careless", "one", tokens[0]);
    make_token("careless", "two", tokens[1]);
    make_token("other", "three", tokens[2]);
    open_world(&w, &c[0]);
    h2_open(&c[1], grpc_world_dial(&w));
    h2_open(&c[2], grpc_world_dial(&w));
    for (size_t i = 0; i < 2 * OF_CONNECTION; i++) {
        unread += gets_unread_reply(&c[i % 2], &calls[i], tokens[i % 2]);
    }
    assert_in_range(unread, OF_USER - 2, OF_USER);
    assert_non_null(strstr(calls[2 * OF_CONNECTION - 1].headers, "grpc-status: 8"));
    if (!gets_unread_reply(&c[2], &calls[2 * OF_CONNECTION], tokens[2])) {
        fail_msg("the other user: %s", calls[2 * OF_CONNECTION].headers);
    }
    for (size_t i = 0; i < 6; i += 2) {
        h2_resume(&c[0], &calls[i]);
        assert_int_equal(h2_wait(&c[0], &calls[i]), FLY_OK);
    }
    assert_true(gets_unread_reply(&c[0], &calls[0], tokens[0]));
    h2_close(&c[1]);
    h2_close(&c[2]);
    close_world(&w, &c[0]);
}

static void test_stalled_server(void **state)
{
    struct grpc_world w = {0};
    struct h2_client c;
    struct h2_call call = {
        .path = "/fly.v1.Edge/Exec", .token = "t", .body = {large, sizeof large}};

    (void)state;
    for (size_t i = 0; i < PARTS; i++) {
        (void)put_message(large + i * PART_ON_WIRE, 2, PART);
    }
    exec_reads = false;
    open_world(&w, &c);
    h2_start(&c, &call);
    for (unsigned i = 0; i < 100; i++) {
        assert_serves(&c, "t");
    }
    assert_in_range(sizeof large - call.body.size, 65535, MIB);
    exec_reads = true;
    assert_int_equal(h2_wait(&c, &call), FLY_OK);
    assert_int_equal(call.received, sizeof large);
    close_world(&w, &c);
}

/* This client never cancels a call itself. */
static void test_deadlines(void **state)
{
    struct grpc_world w = {0};
    struct h2_client c;
    struct h2_call unanswered = {
        .path = HANG, .token = "t", .name = "grpc-timeout", .value = "50m", .body = EMPTY};
    struct h2_call incomplete = unanswered;
    struct h2_call unread = unanswered;

    (void)state;
    open_world(&w, &c);
    incomplete.keep_open = true;
    unread.path = "/fly.v1.Edge/Logs";
    unread.value = "200m";
    unread.stalled = true;
    h2_start(&c, &unanswered);
    h2_start(&c, &incomplete);
    h2_start(&c, &unread);
    assert_int_equal(h2_wait(&c, &unanswered), FLY_DEADLINE_EXCEEDED);
    assert_int_equal(h2_wait(&c, &incomplete), FLY_DEADLINE_EXCEEDED);
    assert_true(h2_wait(&c, &unread) == FLY_DEADLINE_EXCEEDED || unread.reset == NGHTTP2_CANCEL);
    UNTIL(&c, hanging == 0);
    close_world(&w, &c);
}

static void test_silent_clients(void **state)
{
    static const char half_header_block[] =
        NGHTTP2_CLIENT_MAGIC "\0\0\0\4\0\0\0\0\0\0\0\1\1\0\0\0\0\1\x83";
    struct grpc_world w = {.patience_ms = 300};
    struct h2_client c;
    struct h2_call call = {.path = ECHO, .token = "t", .body = BYTES("\0\0"), .keep_open = true};
    char bytes[256];

    (void)state;
    open_world(&w, &c);
    int fds[] = {grpc_world_dial(&w), grpc_world_dial(&w)};
    (void)send(fds[1], half_header_block, sizeof half_header_block - 1, MSG_NOSIGNAL);
    h2_start(&c, &call);
    assert_true(h2_wait(&c, &call) == FLY_DEADLINE_EXCEEDED || c.hung_up);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
        while (recv(fds[i], bytes, sizeof bytes, 0) > 0) {
        }
        (void)close(fds[i]);
    }
    close_world(&w, &c);
}

/* One token needs a second channel for so many calls. */
static void test_stream_limits(void **state)
{
    static struct h2_call calls[GRPC_STREAMS_MAX];
    struct grpc_world w = {0};
    struct h2_client c;

    (void)state;
    open_world(&w, &c);
    for (size_t i = 0; i < GRPC_STREAMS_MAX; i++) {
        calls[i] = (struct h2_call){.path = HANG, .token = "t", .body = EMPTY};
        h2_start(&c, &calls[i]);
    }
    UNTIL(&c, hanging == GRPC_STREAMS_MAX);
    assert_int_equal(
        nghttp2_session_get_remote_settings(c.session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS),
        GRPC_STREAMS_MAX);
    h2_close(&c);
    h2_open(&c, grpc_world_dial(&w));
    UNTIL(&c, hanging == 0);
    for (size_t i = 0; i <= GRPC_ANONYMOUS_STREAMS_MAX; i++) {
        calls[i] = (struct h2_call){.path = "/grpc.health.v1.Health/Watch", .body = EMPTY};
        h2_start(&c, &calls[i]);
        UNTIL(&c, calls[i].received > 0 || calls[i].closed);
        assert_int_equal(calls[i].closed, i == GRPC_ANONYMOUS_STREAMS_MAX);
    }
    assert_serves(&c, "t");
    close_world(&w, &c);
}

/* The client resets each call at once, or makes the listener reset it. */
static void test_reset_floods(void **state)
{
    static struct h2_call call;
    struct grpc_world w = {0};
    struct h2_client other;
    struct h2_client c;

    (void)state;
    open_world(&w, &other);
    for (int invalid = 0; invalid < 2; invalid++) {
        unsigned resets = 0;
        h2_open(&c, grpc_world_dial(&w));
        while (!c.goaway && !c.hung_up) {
            assert_true(++resets < 1000000);
            call = (struct h2_call){.path = HANG, .token = "t", .body = EMPTY};
            call.name = "connection";
            call.value = invalid ? "close" : NULL;
            h2_start(&c, &call);
            assert_int_equal(nghttp2_session_send(c.session), 0);
            if (invalid) {
                (void)h2_wait(&c, &call);
                continue;
            }
            (void)nghttp2_submit_rst_stream(c.session, 0, call.id, NGHTTP2_CANCEL);
            assert_int_equal(nghttp2_submit_ping(c.session, 0, NULL), 0);
            h2_turn(&c);
        }
        assert_true(resets >= GRPC_RESETS_BURST);
        h2_close(&c);
        assert_serves(&other, "u");
    }
    close_world(&w, &other);
}

static void test_idle_connections_of_a_user_make_room(void **state)
{
    struct grpc_world w = {.descriptors_max = 6};
    struct h2_client clients[8];
    struct h2_call busy = {.path = HANG, .token = "t", .body = EMPTY};

    (void)state;
    open_world(&w, &clients[0]);
    h2_start(&clients[0], &busy);
    UNTIL(&clients[0], hanging == 1);
    for (size_t i = 1; i < FLY_ARRAY_COUNT(clients); i++) {
        h2_open(&clients[i], grpc_world_dial(&w));
        assert_serves(&clients[i], "t");
    }
    UNTIL(&clients[1], clients[1].hung_up);
    assert_serves(&clients[0], "t");
    for (size_t i = 1; i < FLY_ARRAY_COUNT(clients); i++) {
        h2_close(&clients[i]);
    }
    close_world(&w, &clients[0]);
}

/* So few descriptors allow 4 connections and 1 channel. */
static void test_eviction(void **state)
{
    struct grpc_world w = {.descriptors_max = 6};
    struct h2_client clients[8];
    struct h2_call busy = {.path = HANG, .token = "t", .body = EMPTY};
    struct h2_call refused = {.path = ECHO, .token = "u", .body = EMPTY};

    (void)state;
    open_world(&w, &clients[0]);
    assert_serves(&clients[0], "first");
    for (size_t i = 1; i < FLY_ARRAY_COUNT(clients); i++) {
        h2_open(&clients[i], grpc_world_dial(&w));
        assert_serves(&clients[i], NULL);
    }
    UNTIL(&clients[1], clients[1].hung_up);
    assert_serves(&clients[0], "second");
    h2_start(&clients[0], &busy);
    UNTIL(&clients[0], hanging == 1);
    h2_start(&clients[0], &refused);
    assert_int_equal(h2_wait(&clients[0], &refused), FLY_RESOURCE_EXHAUSTED);
    for (size_t i = 1; i < FLY_ARRAY_COUNT(clients); i++) {
        h2_close(&clients[i]);
    }
    close_world(&w, &clients[0]);
}

static void test_drain(void **state)
{
    struct grpc_world w = {0};
    struct h2_client c;
    struct h2_call call = {
        .path = "/fly.v1.Edge/Logs", .token = "t", .body = EMPTY, .stalled = true};

    (void)state;
    open_world(&w, &c);
    h2_start(&c, &call);
    UNTIL(&c, call.received > 0);
    grpc_listener_drain(w.listener);
    rpc_server_drain(w.server);
    UNTIL(&c, c.goaway);
    h2_resume(&c, &call);
    assert_int_equal(h2_wait(&c, &call), FLY_DATA_LOSS);
    assert_int_equal(call.received, sizeof large);
    UNTIL(&c, rpc_server_idle(w.server));
    close_world(&w, &c);
}

/* The listener is destroyed while calls of several tokens are at every stage. */
static void test_destroy_busy(void **state)
{
    static const char *const paths[] = {ECHO, HANG, "/fly.v1.Edge/Logs", "/fly.v1.Edge/Exec"};
    static const char *const tokens[] = {"t", "u", "v", "bad", "w"};
    static struct h2_call calls[60];

    (void)state;
    exec_reads = true;
    for (size_t round = 0; round < 30; round++) {
        struct grpc_world w = {0};
        struct h2_client c;
        open_world(&w, &c);
        for (size_t i = 0; i < FLY_ARRAY_COUNT(calls); i++) {
            calls[i] =
                (struct h2_call){.path = paths[i % 4], .token = tokens[i % 5], .body = EMPTY};
            h2_start(&c, &calls[i]);
        }
        for (size_t i = 0; i <= round % 6; i++) {
            h2_turn(&c);
        }
        grpc_world_close(&w);
        assert_int_equal(hanging, 0);
        h2_close(&c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_statuses),
        cmocka_unit_test(test_large_messages),
        cmocka_unit_test(test_stalled_readers),
        cmocka_unit_test(test_unread_replies_fail_only_their_user),
        cmocka_unit_test(test_stalled_server),
        cmocka_unit_test(test_deadlines),
        cmocka_unit_test(test_silent_clients),
        cmocka_unit_test(test_stream_limits),
        cmocka_unit_test(test_reset_floods),
        cmocka_unit_test(test_eviction),
        cmocka_unit_test(test_idle_connections_of_a_user_make_room),
        cmocka_unit_test(test_drain),
        cmocka_unit_test(test_destroy_busy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
