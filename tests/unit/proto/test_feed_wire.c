/* feed: what comes over its wire from others than us: nng itself, the hostile, the half dead. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <dirent.h>
#include <nng/nng.h>
#include <nng/protocol/pubsub0/pub.h>
#include <nng/protocol/pubsub0/sub.h>
#include <sys/resource.h>

#include "tests/unit/support/feed_fixture.h"
#include "tests/unit/support/skip.h"

/* --- who speaks the transport, but is none of ours --- */

struct hostile {
    int listener;
    uint16_t port;
    atomic_bool stop;
    atomic_uint accepted;
    uint16_t protocol;
    uint64_t announce; /* the size of every second frame; 0: as many as it has */
    bool no_handshake;
    pthread_t thread;
};

static void pester(struct hostile *h, int fd, struct fly_rng *rng)
{
    uint8_t hello[8] = {0, 'S', 'P', 0, (uint8_t)(h->protocol >> 8), (uint8_t)h->protocol, 0, 0};
    uint8_t bytes[512];

    if (h->no_handshake) {
        fly_rng_fill(rng, hello, sizeof hello);
    }
    bool open = send_all(fd, hello, sizeof hello);
    for (int i = 0; open && !atomic_load(&h->stop) && i < 50; i++) {
        size_t size = (size_t)fly_rng_below(rng, sizeof bytes);
        fly_rng_fill(rng, bytes, sizeof bytes);
        bytes[0] = fly_rng_chance(rng, 500) ? 1 : bytes[0]; /* version and key id as ours */
        bytes[1] = fly_rng_chance(rng, 500) ? 7 : bytes[1];
        open = send_frame(fd, h->announce != 0 && i % 2 == 1 ? h->announce : size, bytes, size);
    }
    if (h->announce != 0) { /* it closes first: too large */
        (void)shutdown(fd, SHUT_WR);
        (void)recv(fd, bytes, sizeof bytes, MSG_WAITALL);
    }
    (void)close(fd);
}

static void *hostile_run(void *user)
{
    struct hostile *h = user;
    struct fly_rng rng;

    fly_rng_seed(&rng, h->port);
    while (!atomic_load(&h->stop)) {
        struct pollfd p = {.fd = h->listener, .events = POLLIN};
        if (poll(&p, 1, 20) == 1) {
            int fd = accept(h->listener, NULL, NULL);
            (void)atomic_fetch_add(&h->accepted, 1);
            pester(h, fd, &rng);
        }
    }
    return NULL;
}

static void hostile_begin(struct hostile *h)
{
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof a;

    h->listener = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(h->listener, (struct sockaddr *)&a, size), 0);
    assert_int_equal(listen(h->listener, 8), 0);
    assert_int_equal(getsockname(h->listener, (struct sockaddr *)&a, &size), 0);
    h->port = ntohs(a.sin_port);
    assert_int_equal(pthread_create(&h->thread, NULL, hostile_run, h), 0);
}

static void hostile_end(struct hostile *h)
{
    atomic_store(&h->stop, true);
    assert_int_equal(pthread_join(h->thread, NULL), 0);
    (void)close(h->listener);
}

static void test_hostile_publishers(void **state)
{
    static struct hostile rows[] = {
        {.protocol = 0x20}, /* a publisher, of garbage */
        {.protocol = 0x20, .announce = FEED_MESSAGE_MAX + 1},
        {.protocol = 0x20, .announce = UINT64_MAX},
        {.protocol = 0x20, .announce = (uint64_t)1 << 40},
        {.protocol = 0x21}, /* a subscriber */
        {.no_handshake = true},
    };
    struct feed_publisher *p = publisher_on(0, 1);
    struct reader r;

    (void)state;
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 15);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        hostile_begin(&rows[i]);
        follow(&r, rows[i].port, i);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        UNTIL(atomic_load(&rows[i].accepted) >= 3); /* it was cut off, and dialled again */
    }
    UNTIL(counted(&r).refused >= 100);
    until_heard(&r, p, "unmoved", 15);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        assert_int_equal(got(&r, i), 0);
        feed_subscriber_unfollow(r.subscriber, i);
        hostile_end(&rows[i]);
    }
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

/* Subscribers that talk are cut off; those that only hold connections meet a bound. */
static void test_hostile_subscribers(void **state)
{
    static const uint8_t hello[8] = {0, 'S', 'P', 0, 0, 0x21, 0, 0};
    struct feed_publisher *p = publisher_on(0, 1);
    struct feed_counters c = {0};
    uint8_t bytes[64] = {0};
    int fds[FEED_CONNECTIONS_MAX + 20];
    struct reader r;

    (void)state;
    for (int i = 0; i < 20; i++) {
        int fd = dial(feed_publisher_port(p));
        if (i % 2 == 0) {
            assert_true(send_all(fd, hello, sizeof hello));
            assert_int_equal(recv(fd, bytes, 8, MSG_WAITALL), 8);
            (void)send_frame(fd, i % 4 == 0 ? (uint64_t)1 << 40 : 40, bytes, 40);
        } else {
            (void)send_all(fd, bytes, sizeof bytes);
        }
        while (recv(fd, bytes, sizeof bytes, 0) > 0) {
        }
        (void)close(fd); /* the publisher closed it */
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
        fds[i] = dial(feed_publisher_port(p));
        assert_true(send_all(fds[i], hello, sizeof hello));
    }
    UNTIL((feed_publisher_counters(p, &c), c.refused >= 20));
    for (size_t i = 0; i < FLY_ARRAY_COUNT(fds); i++) {
        (void)close(fds[i]);
    }
    reader_init(&r, 1);
    follow(&r, feed_publisher_port(p), 1); /* dials again until there is room */
    until_heard(&r, p, "room again", 1);
    UNTIL((feed_publisher_counters(p, &c), c.opened - c.closed == 1));
    feed_subscriber_destroy(r.subscriber);
    feed_publisher_destroy(p);
}

/* --- connections that end --- */

static unsigned descriptors(void)
{
    DIR *all = opendir("/proc/self/fd");
    unsigned count = 0;

    assert_non_null(all);
    while (readdir(all) != NULL) {
        count++;
    }
    (void)closedir(all);
    return count;
}

enum ending { FIN, RST, FIN_AND_RST };

static void hang_up(int fd, enum ending ending)
{
    const struct linger reset = {.l_onoff = 1};

    if (ending != RST) {
        (void)shutdown(fd, SHUT_WR);
    }
    if (ending != FIN) {
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    }
    (void)close(fd);
}

/* However a connection ends, and whenever: who stands is not disturbed, and the next is let in. */
static void test_endings(void **state)
{
    static const struct {
        const char *what;
        const char *bytes;
        size_t size;
    } rows[] = {
        {"nothing said", "", 0},
        {"half a greeting", "\0SP", 3},
        {"a greeting", "\0SP\0\0\x21\0\0", 8},
        {"a greeting, and more", "\0SP\0\0\x21\0\0\0\0", 10},
        {"another protocol", "\0SP\0\0\x20\0\0", 8},
        {"HTTP", "GET / HTTP/1.0\r\n\r\n", 18},
    };
    struct feed_publisher *p = publisher_on(0, 1);
    struct reader standing;

    (void)state;
    reader_init(&standing, 1);
    follow(&standing, feed_publisher_port(p), 1);
    until_heard(&standing, p, "first", 1);
    unsigned before = descriptors();
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows) * 3; i++) {
        struct reader next;
        for (int n = 0; n < 30; n++) {
            int fd = dial(feed_publisher_port(p));
            (void)send_all(fd, rows[i / 3].bytes, rows[i / 3].size);
            hang_up(fd, (enum ending)(i % 3));
            until_heard(&standing, p, rows[i / 3].what, 1);
        }
        reader_init(&next, 1);
        follow(&next, feed_publisher_port(p), 2);
        until_heard(&next, p, rows[i / 3].what, 2);
        feed_subscriber_destroy(next.subscriber);
    }
    assert_int_equal(counted(&standing).closed, 0);
    UNTIL(descriptors() <= before);
    feed_subscriber_destroy(standing.subscriber);
    feed_publisher_destroy(p);
}

/* --- publishers by hand --- */

/* Greets everybody and says one thing that is sealed as ours: once, or again and again. */
struct mute {
    int listener;
    uint16_t port;
    bool speaks;
    pthread_t thread;
    atomic_bool stop;
    unsigned count;
    int fds[2 * FEED_URLS_MAX];
};

static void *mute_run(void *user)
{
    static const uint8_t hello[8] = {0, 'S', 'P', 0, 0, 0x20, 0, 0};
    struct mute *m = user;
    struct seal_ring ring = ring_of(1);
    struct fly_rng rng;
    uint8_t sealed[1 + SEAL_OVERHEAD];

    fly_rng_seed(&rng, 1);
    size_t size = seal_close(&ring, &rng, "x", 1, sealed);
    while (!atomic_load(&m->stop)) {
        struct pollfd p = {.fd = m->listener, .events = POLLIN};
        if (poll(&p, 1, 100) == 1 && m->count < FLY_ARRAY_COUNT(m->fds)) {
            int fd = accept(m->listener, NULL, NULL);
            (void)(send_all(fd, hello, sizeof hello) && send_frame(fd, size, sealed, size));
            m->fds[m->count++] = fd;
        } else {
            for (unsigned i = 0; m->speaks && i < m->count; i++) {
                (void)send_frame(m->fds[i], size, sealed, size);
            }
        }
    }
    return NULL;
}

static void mute_begin(struct mute *m, bool speaks)
{
    struct sockaddr_in a = {.sin_family = AF_INET};
    socklen_t size = sizeof a;

    *m = (struct mute){.listener = socket(AF_INET, SOCK_STREAM, 0), .speaks = speaks};
    /* any of 127/8, and nobody else */
    assert_int_equal(setsockopt(m->listener, SOL_SOCKET, SO_BINDTODEVICE, "lo", 3), 0);
    assert_int_equal(bind(m->listener, (struct sockaddr *)&a, size), 0);
    assert_int_equal(listen(m->listener, 128), 0);
    assert_int_equal(getsockname(m->listener, (struct sockaddr *)&a, &size), 0);
    m->port = ntohs(a.sin_port);
    assert_int_equal(pthread_create(&m->thread, NULL, mute_run, m), 0);
}

static void mute_end(struct mute *m)
{
    atomic_store(&m->stop, true);
    assert_int_equal(pthread_join(m->thread, NULL), 0);
    for (unsigned i = 0; i < m->count; i++) {
        (void)close(m->fds[i]);
    }
    (void)close(m->listener);
}

/* TCP sees nothing wrong with a connection whose other end has stopped speaking. */
static void test_silence(void **state)
{
    static struct mute m;
    struct reader r;

    (void)state;
    mute_begin(&m, false);
    reader_init(&r, 1);
    follow(&r, m.port, 1);
    UNTIL(got(&r, 1) >= 2);
    assert_true(counted(&r).closed >= 1);
    feed_subscriber_destroy(r.subscriber);
    mute_end(&m);
}

/* Nobody who is there makes room for one more. */
static void test_full(void **state)
{
    static struct mute m;
    struct rlimit limit;
    struct fly_error error = {0};
    struct reader r;
    char url[64];

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    limit.rlim_cur = limit.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
    if (limit.rlim_cur < 4 * FEED_URLS_MAX) {
        skip_because("needs a higher limit of open files");
    }
    mute_begin(&m, true);
    reader_init(&r, 1);
    for (unsigned i = 0; i < FEED_URLS_MAX; i++) {
        (void)snprintf(url, sizeof url, "tcp://127.0.%u.%u:%u", 1 + i / 250, 1 + i % 250, m.port);
        assert_int_equal(feed_subscriber_follow(r.subscriber, url, i, NULL), FLY_OK);
    }
    enum fly_status status = FLY_OK;
    for (unsigned i = 1; status == FLY_OK; i++) { /* those that were not heard yet make room */
        assert_true(i < 5000);
        UNTIL(counted(&r).opened - counted(&r).closed == FEED_URLS_MAX);
        (void)snprintf(url, sizeof url, "tcp://127.0.%u.%u:%u", 100 + i / 250, 1 + i % 250, m.port);
        status = feed_subscriber_follow(r.subscriber, url, 1000 + i, &error);
    }
    assert_int_equal(status, FLY_RESOURCE_EXHAUSTED);
    assert_non_null(strstr(error.text, url));
    feed_subscriber_destroy(r.subscriber);
    mute_end(&m);
}

/* --- the library itself, as other releases speak it --- */

/* These sockets end with the process: libnng 1.5's nng_close may never return while a message is
 * being received, and then keeps every later one waiting too. */

static void test_nng_subscriber(void **state)
{
    struct feed_publisher *p = publisher_on(0, 1);
    struct seal_ring ring = ring_of(1);
    uint8_t sealed[256];
    uint8_t plain[256];
    char url[64];
    nng_socket s;

    (void)state;
    (void)snprintf(url, sizeof url, "tcp://127.0.0.1:%u", feed_publisher_port(p));
    assert_int_equal(nng_sub0_open(&s), 0);
    assert_int_equal(nng_socket_set(s, NNG_OPT_SUB_SUBSCRIBE, "", 0), 0);
    assert_int_equal(nng_dial(s, url, NULL, 0), 0);
    for (int i = 0; i < 3; i++) {
        size_t size = sizeof sealed;
        size_t plain_size = 0;
        UNTIL((publish(p, "to nng"), nng_recv(s, sealed, &size, NNG_FLAG_NONBLOCK) == 0));
        assert_true(seal_open(&ring, sealed, size, plain, &plain_size));
        assert_int_equal(plain_size, 6);
        assert_memory_equal(plain, "to nng", 6);
    }
    feed_publisher_destroy(p);
}

static void test_nng_publisher(void **state)
{
    struct seal_ring ring = ring_of(1);
    struct fly_rng rng;
    uint8_t sealed[8 + SEAL_OVERHEAD];
    nng_listener listener;
    nng_socket s;
    struct reader r;
    int port = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    assert_int_equal(nng_pub0_open(&s), 0);
    assert_int_equal(nng_listen(s, "tcp://127.0.0.1:0", &listener, 0), 0);
    assert_int_equal(nng_listener_get_int(listener, NNG_OPT_TCP_BOUND_PORT, &port), 0);
    reader_init(&r, 1);
    follow(&r, (uint16_t)port, 1);
    UNTIL((
        assert_int_equal(nng_send(s, sealed, seal_close(&ring, &rng, "from nng", 8, sealed), 0), 0),
        last_is(&r, "from nng", 8)));
    feed_subscriber_destroy(r.subscriber);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_endings), /* first: nng closes what others leave when it likes */
        cmocka_unit_test(test_hostile_publishers),
        cmocka_unit_test(test_hostile_subscribers),
        cmocka_unit_test(test_silence),
        cmocka_unit_test(test_full),
        cmocka_unit_test(test_nng_subscriber),
        cmocka_unit_test(test_nng_publisher),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
