/* A real HAProxy gets more names than it has backends, and no request fails meanwhile. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <poll.h>
#include <unistd.h>

#include "client/lib/scratch.h"
#include "node/platform/net/proxy/haproxy.h"
#include "node/platform/net/proxy/plan.h"
#include "node/statedir/x509.h"
#include "proto/base/clock.h"
#include "tests/unit/support/skip.h"

enum { PATIENCE_MS = 120000 };

static int listen_anywhere(uint16_t *port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&at, size), 0);
    assert_int_equal(listen(fd, 8), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &size), 0);
    *port = ntohs(at.sin_port);
    return fd;
}

/* Requests the name, and plays the app if the request arrives. Returns the HTTP status. */
static long get(uint16_t proxy, int app, uint32_t name)
{
    static const char response[] = "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n";
    const struct sockaddr_in at = {
        .sin_family = AF_INET, .sin_port = htons(proxy), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct pollfd both[] = {{.fd = fd, .events = POLLIN}, {.fd = app, .events = POLLIN}};
    char text[2048] = "";

    assert_int_equal(connect(fd, (const struct sockaddr *)&at, sizeof at), 0);
    assert_true(dprintf(fd, "GET / HTTP/1.1\r\nHost: n%05u.localhost\r\n\r\n", name) > 0);
    assert_true(poll(both, 2, PATIENCE_MS) > 0);
    if (both[1].revents != 0) {
        const int request = accept(app, NULL, NULL);
        assert_true(read(request, text, sizeof text - 1) > 0);
        assert_true(write(request, response, strlen(response)) > 0);
        (void)close(request);
    }
    assert_true(read(fd, text, sizeof text - 1) > 0);
    (void)close(fd);
    return strtol(text + strlen("HTTP/1.1 "), NULL, 10);
}

static void want(struct haproxy *h, uint32_t count, uint16_t port)
{
    struct plan_copy *copies = calloc(count, sizeof *copies);

    assert_non_null(copies);
    for (uint32_t i = 0; i < count; i++) {
        copies[i] = (struct plan_copy){
            .vm = i + 1, .host = "127.0.0.1", .port = port, .healthy = true, .local = true};
        (void)snprintf(copies[i].name, sizeof copies[i].name, "n%05u", i);
    }
    haproxy_want(h, copies, count);
}

static void make_certificate(struct identity_tls *tls)
{
    static struct x509_authority ca;
    const int64_t now_ms = fly_clock_wall_ms();

    assert_int_equal(x509_key_make(ca.key, NULL), FLY_OK);
    assert_int_equal(
        x509_ca_make(&ca, "000102030405060708090a0b0c0d0e0f", now_ms, now_ms + 86400000, NULL),
        FLY_OK);
    memcpy(tls->key, ca.key, sizeof tls->key);
    memcpy(tls->certificate, ca.certificate, sizeof tls->certificate);
    memcpy(tls->ca, ca.certificate, sizeof tls->ca);
}

static void test_growth(void **state)
{
    static const uint32_t counts[] = {1024, 1025, 4097};
    static struct identity_tls tls;
    static struct node_config settings;
    char dir[SCRATCH_PATH_SIZE];
    struct haproxy_config config = {.dir = dir,
                                    .settings = &settings,
                                    .names = {.on = true, .address.host = "127.0.0.1"},
                                    .domain_cert = "",
                                    .tls = &tls,
                                    .cluster = "test"};
    const int64_t until_ms = fly_clock_boot_ms() + PATIENCE_MS;
    struct haproxy *h = NULL;
    struct fly_error error;
    uint16_t port = 0;

    (void)state;
    if (access("/usr/sbin/haproxy", X_OK) != 0) {
        skip_because("needs /usr/sbin/haproxy");
    }
    const int app = listen_anywhere(&port);
    (void)close(listen_anywhere(&config.names.address.port));
    assert_int_equal(config_load(&settings, &error), FLY_OK);
    make_certificate(&tls);
    assert_true(scratch_folder(dir));
    assert_int_equal(haproxy_create(&h, &config, &error), FLY_OK);
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        want(h, counts[i], port);
        while (!haproxy_serves(h, counts[i])) {
            assert_true(fly_clock_boot_ms() < until_ms);
            assert_true(i == 0 || get(config.names.address.port, app, 0) == 204);
            (void)poll(NULL, 0, 2);
        }
        /* the previous process accepts a few more connections, until it has noticed the signal */
        while (get(config.names.address.port, app, counts[i] - 1) != 204) {
            assert_true(fly_clock_boot_ms() < until_ms);
        }
        assert_int_equal(get(config.names.address.port, app, counts[i]), 404);
    }
    /* a node that stops too early to rename the socket leaves this state to its successor */
    haproxy_destroy(h, false);
    const int state_dir = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(renameat(state_dir, "names/edge.sock", state_dir, "names/1.sock"), 0);
    (void)close(state_dir);
    assert_int_equal(haproxy_create(&h, &config, &error), FLY_OK);
    want(h, 1, port);
    while (!haproxy_serves(h, 1)) {
        assert_int_not_equal(haproxy_state(h), HAPROXY_SHARED);
        assert_true(fly_clock_boot_ms() < until_ms);
        (void)poll(NULL, 0, 2);
    }
    haproxy_destroy(h, true);
    (void)close(app);
    scratch_remove(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_growth)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
