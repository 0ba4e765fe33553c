/* RPC over libnng's streams: the same trust and bytes as over sockets, and every way to end. */
#include <fcntl.h>
#include <sched.h>
#include <stdatomic.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/health.rpc.h"
#include "proto/nng/transport_nng.h"
#include "tests/unit/support/rpc_fixture.h"

enum { PEM_SIZE = 8192 };

static const char *const urls[] = {"tcp://127.0.0.1:0", "tls+tcp://127.0.0.1:0"};
static char ca[PEM_SIZE], other_ca[PEM_SIZE], certificate[PEM_SIZE], key[PEM_SIZE];
static const struct rpc_tls trusting = {
    .ca_pem = ca, .server_name = "flylight", .verify_peer = true};

static void load(const char *name, char out[static PEM_SIZE])
{
    char path[256];

    (void)snprintf(path, sizeof path, "%s/tls/%s", FLY_VECTORS, name);
    FILE *file = fopen(path, "re");
    FLY_CHECK(file != NULL && fread(out, 1, PEM_SIZE - 1, file) > 0);
    (void)fclose(file);
}

static void start(struct fixture *f, const char *url)
{
    const struct rpc_tls tls = {.cert_pem = certificate, .key_pem = key};

    fixture_start(f, url, &(struct rpc_server_config){.tls = &tls});
}

static struct rpc_channel_config config_for(const char *url, const struct rpc_tls *tls)
{
    return (struct rpc_channel_config){.url = url,
                                       .tls = tls,
                                       .hello = text_bytes("me"),
                                       .connect_timeout_ms = PATIENCE_MS,
                                       .dialer = &transport_nng_dialer};
}

static struct rpc_channel *must_connect(struct fixture *f)
{
    const struct rpc_channel_config config = config_for(rpc_server_url(f->server, 0), &trusting);
    struct rpc_channel *channel = NULL;
    struct fly_error error;

    if (rpc_channel_open(&channel, &config, &error) != FLY_OK) {
        fail_msg("%s", error.text);
    }
    return channel;
}

static void *echo_all_sizes(void *channel)
{
    static const size_t sizes[] = {0, 1, 1000, 16 * 1024, 32 * 1024 + 1, 900 * 1000, 7};

    for (size_t i = 0; i < 3 * FLY_ARRAY_COUNT(sizes); i++) {
        check_echo(channel, sizes[i % FLY_ARRAY_COUNT(sizes)], (uint8_t)i);
    }
    return NULL;
}

static void test_bytes_arrive_whole(void **state)
{
    (void)state;
    for (size_t u = 0; u < FLY_ARRAY_COUNT(urls); u++) {
        struct fixture f;
        pthread_t threads[3];
        start(&f, urls[u]);
        struct rpc_channel *channel = must_connect(&f);
        for (size_t i = 0; i < FLY_ARRAY_COUNT(threads); i++) {
            assert_int_equal(pthread_create(&threads[i], NULL, echo_all_sizes, channel), 0);
        }
        for (size_t i = 0; i < FLY_ARRAY_COUNT(threads); i++) {
            assert_int_equal(pthread_join(threads[i], NULL), 0);
        }
        rpc_channel_close(channel);
        fixture_stop(&f);
    }
}

static void test_untrusted_servers(void **state)
{
    const struct {
        const char *what;
        struct rpc_tls tls;
    } rows[] = {
        {"issuer", {.ca_pem = other_ca, .server_name = "flylight", .verify_peer = true}},
        {"hostname",
         {.ca_pem = ca, .server_name = "5566778899.node.flylight", .verify_peer = true}},
    };
    struct fixture f;

    (void)state;
    start(&f, urls[1]);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const struct rpc_channel_config config =
            config_for(rpc_server_url(f.server, 0), &rows[i].tls);
        struct rpc_channel *channel = NULL;
        struct fly_error error = {.text = ""};
        assert_int_equal(rpc_channel_open(&channel, &config, &error), FLY_UNAVAILABLE);
        if (strstr(error.text, rows[i].what) == NULL) {
            fail_msg("%s: %s", rows[i].what, error.text);
        }
    }
    fixture_stop(&f);
}

static void ignore_opening(void *user, struct rpc_channel *channel, struct rpc_reply *refusal)
{
    (void)user;
    (void)channel;
    (void)refusal;
}

/* libnng's dialer is stopped while it resolves, connects and shakes hands, and then refused. */
static void test_abandoned_dials(void **state)
{
    struct fixture f;
    char url[64];

    (void)state;
    start(&f, urls[1]);
    (void)snprintf(url, sizeof url, "%s", rpc_server_url(f.server, 0));
    const struct rpc_channel_config config = config_for(url, &trusting);
    struct rpc_channel *channel = NULL;
    struct fly_error error;
    for (unsigned i = 0; i < 200; i++) {
        assert_int_equal(rpc_channel_start_open(&channel, &config, ignore_opening, NULL, &error),
                         FLY_OK);
        for (unsigned turn = 0; turn < i % 8; turn++) {
            (void)sched_yield();
        }
        rpc_channel_release(channel);
    }
    rpc_channel_settle();
    fixture_stop(&f);
    assert_int_equal(rpc_channel_open(&channel, &config, &error), FLY_UNAVAILABLE);
}

static void test_no_descriptor_reaches_children(void **state)
{
    bool inherited[1024];
    struct fixture f;

    (void)state;
    for (int fd = 0; fd < (int)FLY_ARRAY_COUNT(inherited); fd++) {
        inherited[fd] = fcntl(fd, F_GETFD) == 0;
    }
    start(&f, urls[0]);
    struct rpc_channel *channel = must_connect(&f);
    for (int fd = 0; fd < (int)FLY_ARRAY_COUNT(inherited); fd++) {
        assert_true(inherited[fd] || fcntl(fd, F_GETFD) != 0);
    }
    rpc_channel_close(channel);
    fixture_stop(&f);
}

/* Relays one connection to the server until `cut` is set, and then discards its bytes. */
struct relay {
    struct fixture *f;
    int listener;
    atomic_bool cut;
};

static void *run_relay(void *user)
{
    struct relay *r = user;
    struct pollfd ends[] = {
        {.fd = accept4(r->listener, NULL, NULL, SOCK_CLOEXEC), .events = POLLIN},
        {.fd = bare_connect(r->f), .events = POLLIN}};
    uint8_t bytes[4096];
    ssize_t size = 1;

    while (size > 0 && poll(ends, 2, -1) > 0) {
        const int from = ends[0].revents != 0 ? 0 : 1;
        size = recv(ends[from].fd, bytes, sizeof bytes, 0);
        if (size > 0 && !r->cut) {
            bare_send(ends[1 - from].fd, bytes, (size_t)size);
        }
    }
    (void)close(ends[0].fd);
    (void)close(ends[1].fd);
    return NULL;
}

static void test_silent_wire_is_cut(void **state)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const Fly__V1__EchoMessage echo = FLY__V1__ECHO_MESSAGE__INIT;
    socklen_t size = sizeof at;
    struct fixture f;
    struct relay relay = {.f = &f, .listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    struct rpc_channel *channel = NULL;
    struct rpc_reply reply = {0};
    struct fly_error error;
    pthread_t thread;
    char url[64];

    (void)state;
    start(&f, urls[0]);
    FLY_CHECK(bind(relay.listener, (struct sockaddr *)&at, size) == 0 &&
              listen(relay.listener, 1) == 0 &&
              getsockname(relay.listener, (struct sockaddr *)&at, &size) == 0 &&
              pthread_create(&thread, NULL, run_relay, &relay) == 0);
    (void)snprintf(url, sizeof url, "tcp://127.0.0.1:%u", ntohs(at.sin_port));
    struct rpc_channel_config config = config_for(url, NULL);
    config.unacknowledged_ms = 1500;
    config.keepalive_ms = 10 * PATIENCE_MS;
    assert_int_equal(rpc_channel_open(&channel, &config, &error), FLY_OK);
    check_echo(channel, 10, 1);
    relay.cut = true;
    assert_int_equal(rpc_channel_call(channel, &rpc_health_echo, &echo.base,
                                      &(struct rpc_call_options){.timeout_ms = PATIENCE_MS},
                                      &reply),
                     FLY_UNAVAILABLE);
    rpc_reply_fini(&reply);
    rpc_channel_close(channel);
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)close(relay.listener);
    fixture_stop(&f);
}

enum { RESETS = 100 };

/* Answers each connection in another protocol. Closing with unread bytes resets the connection. */
static void *answer_and_reset(void *listener)
{
    static const char answer[] = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Length: "
                                 "0\r\nServer: other\r\n\r\n";

    for (unsigned i = 0; i < RESETS; i++) {
        struct pollfd end = {.fd = accept4(*(int *)listener, NULL, NULL, SOCK_CLOEXEC),
                             .events = POLLIN};
        FLY_CHECK(poll(&end, 1, PATIENCE_MS) == 1);
        (void)send(end.fd, answer, sizeof answer - 1, MSG_NOSIGNAL);
        (void)close(end.fd);
    }
    return NULL;
}

static void test_bytes_before_a_reset_arrive(void **state)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct rpc_channel *channel = NULL;
    struct fly_error over_socket;
    struct fly_error over_nng;
    pthread_t thread;
    char url[64];

    (void)state;
    FLY_CHECK(bind(listener, (struct sockaddr *)&at, size) == 0 && listen(listener, 1) == 0 &&
              getsockname(listener, (struct sockaddr *)&at, &size) == 0 &&
              pthread_create(&thread, NULL, answer_and_reset, &listener) == 0);
    (void)snprintf(url, sizeof url, "tcp://127.0.0.1:%u", ntohs(at.sin_port));
    struct rpc_channel_config config = config_for(url, NULL);
    config.dialer = NULL;
    assert_int_equal(rpc_channel_open(&channel, &config, &over_socket), FLY_UNAVAILABLE);
    assert_null(strstr(over_socket.text, "closed the connection"));
    config.dialer = &transport_nng_dialer;
    for (unsigned i = 1; i < RESETS; i++) {
        assert_int_equal(rpc_channel_open(&channel, &config, &over_nng), FLY_UNAVAILABLE);
        assert_string_equal(over_nng.text, over_socket.text);
    }
    assert_int_equal(pthread_join(thread, NULL), 0);
    (void)close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_descriptor_reaches_children), /* first: before libnng starts */
        cmocka_unit_test(test_bytes_arrive_whole),
        cmocka_unit_test(test_untrusted_servers),
        cmocka_unit_test(test_abandoned_dials),
        cmocka_unit_test(test_silent_wire_is_cut),
        cmocka_unit_test(test_bytes_before_a_reset_arrive),
    };

    load("ca.pem", ca);
    load("other-ca.pem", other_ca);
    load("node.pem", certificate);
    load("node-key.pem", key);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
