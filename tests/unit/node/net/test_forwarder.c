/* forwarder: two carriers on loopback. The test is their nodes, and sockets are their devices. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "node/platform/net/private/forwarder.h"
#include "node/platform/net/private/packet.h"
#include "proto/base/check.h"

#define OF_A UINT32_C(0xac172001)
#define OF_B UINT32_C(0xac172002)
#define OF_C UINT32_C(0xac172003)
#define LEFT_C UINT32_C(0xac172004)
#define UNKNOWN UINT32_C(0xac172005)
#define OUTSIDE UINT32_C(0x0a000001)

enum { A = 1, B = 2, C = 3, TURNS_MAX = 60000 };

static const struct carrier_route routes[] = {
    {OF_A, A, false}, {OF_B, B, false}, {OF_C, C, false}, {LEFT_C, C, true}};

static struct loop loop;
static struct forwarder *carriers[B + 1];
static int routers[B + 1];

static void ignore(void *user)
{
    (void)user;
}

static void end_turn(struct loop_timer *timer)
{
    (void)timer;
    loop.ended = true;
}

static void turn(int *count)
{
    struct loop_timer timer = {.due = end_turn};

    assert_true(++*count < TURNS_MAX);
    loop.ended = false;
    loop_set(&loop, &timer, 2);
    loop_run(&loop);
}

static void tell(uint32_t who, enum carrier_order_kind kind, uint32_t slice, int fd)
{
    forwarder_obey(carriers[who],
                   &(struct carrier_order){.kind = kind, .own_slice = who, .slice = slice}, fd);
}

static void route(uint32_t who, enum carrier_order_kind kind, size_t first, size_t count)
{
    const int fd = memfd_create("routes", MFD_CLOEXEC);

    assert_int_equal(write(fd, routes + first, count * sizeof routes[0]), count * sizeof routes[0]);
    tell(who, kind, 0, fd);
}

static enum carrier_link link_of(uint32_t who)
{
    static struct carrier_report report;

    forwarder_report(carriers[who], &report);
    return report.count > 0 ? report.hosts[0].link : CARRIER_UNLINKED;
}

static void expect(uint8_t key)
{
    const struct carrier_order order = {.kind = CARRIER_EXPECT, .slice = A, .key = {key}};

    forwarder_obey(carriers[B], &order, -1);
}

/* Returns whether A's handshake has succeeded. */
static bool dial(uint32_t as, uint8_t key)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    struct carrier_order order = {.kind = CARRIER_DIAL, .own_slice = as, .slice = B, .key = {key}};
    char marker[sizeof CARRIER_MARKER] = "";
    int count = 0;

    assert_int_equal(bind(listener, (struct sockaddr *)&at, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &size), 0);
    assert_int_equal(inet_pton(AF_INET6, "::ffff:127.0.0.1", &order.address), 1);
    order.port = ntohs(at.sin_port);
    forwarder_obey(carriers[A], &order, -1);
    const int fd = accept(listener, NULL, NULL);
    (void)close(listener);
    assert_int_equal(write(fd, "preface", 7), 7);
    while (recv(fd, marker, sizeof marker - 1, MSG_DONTWAIT) < 0) {
        turn(&count);
    }
    assert_string_equal(marker, CARRIER_MARKER);
    tell(B, CARRIER_SOCKET_CAME, 0, fd);
    while (link_of(A) == CARRIER_DIALLING || link_of(A) != link_of(B)) {
        turn(&count);
    }
    return link_of(A) == CARRIER_LINKED;
}

static void put(int fd, uint32_t from, uint32_t to, uint8_t flags)
{
    uint8_t frame[PACKET_SEGMENT_SIZE];

    packet_encode_segment(&(struct packet_head){from, to, true, 1, 2, .flags = flags}, frame);
    assert_int_equal(write(fd, frame, sizeof frame), sizeof frame);
}

static size_t next_frame(int fd, uint8_t frame[static PACKET_FRAME_MAX])
{
    ssize_t size = 0;

    for (int count = 0; (size = recv(fd, frame, PACKET_FRAME_MAX, MSG_DONTWAIT)) < 0;) {
        turn(&count);
    }
    return (size_t)size;
}

static struct packet_head next(int fd)
{
    static uint8_t frame[PACKET_FRAME_MAX];
    struct packet_head head;

    assert_true(packet_decode((struct fly_bytes){frame, next_frame(fd, frame)}, &head));
    return head;
}

static int set_up(void **state)
{
    (void)state;
    assert_true(loop_init(&loop));
    for (uint32_t who = A; who <= B; who++) {
        int ends[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, ends), 0);
        carriers[who] = forwarder_create(&loop, ignore, NULL);
        routers[who] = ends[0];
        tell(who, CARRIER_DEVICE, 0, ends[1]);
        route(who, CARRIER_ALL_ROUTES, 0, FLY_ARRAY_COUNT(routes));
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (uint32_t who = A; who <= B; who++) {
        forwarder_destroy(carriers[who]);
        (void)close(routers[who]);
    }
    return close(loop.epoll);
}

static void test_only_the_offered_key_connects_and_only_once(void **state)
{
    (void)state;
    assert_false(dial(A, 0));
    expect(7);
    assert_false(dial(A, 8));
    assert_false(dial(C, 7));
    assert_true(dial(A, 7));
    assert_false(dial(A, 7));
    assert_false(dial(A, 0));
    expect(9);
    tell(B, CARRIER_CUT, A, -1);
    assert_false(dial(A, 9));
}

static void test_packets_wait_for_the_connection_and_arrive_whole(void **state)
{
    static uint8_t sent[PACKET_FRAME_MAX];
    static uint8_t got[PACKET_FRAME_MAX];

    (void)state;
    put(routers[A], OF_A, OF_B, PACKET_SYN);
    expect(7);
    assert_true(dial(A, 7));
    assert_int_equal(next(routers[B]).flags, PACKET_SYN);
    for (size_t size = PACKET_FRAME_MAX; size > PACKET_SEGMENT_SIZE; size /= 2) {
        memset(sent, (int)(size % 251), size);
        packet_encode_segment(&(struct packet_head){.from = OF_B, .to = OF_A}, sent);
        assert_int_equal(write(routers[B], sent, size), size);
        assert_int_equal(next_frame(routers[A], got), size);
        assert_memory_equal(got, sent, size);
    }
}

static void check_sources(int sender)
{
    static const uint32_t sources[] = {OF_B, OF_C, OUTSIDE, OF_A, LEFT_C, UNKNOWN};

    for (size_t i = 0; i < FLY_ARRAY_COUNT(sources); i++) {
        put(sender, sources[i], OF_B, PACKET_SYN);
    }
    assert_int_equal(next(routers[B]).from, OF_A);
    assert_int_equal(next(routers[B]).from, LEFT_C);
    assert_int_equal(next(routers[B]).from, UNKNOWN);
}

static void test_a_host_speaks_only_for_its_own_replicas(void **state)
{
    (void)state;
    expect(7);
    assert_true(dial(A, 7));
    check_sources(routers[A]);
    route(B, CARRIER_SOME_ROUTES, 1, 1);
    check_sources(routers[A]);
    route(B, CARRIER_ALL_ROUTES, 1, 1);
    put(routers[A], OF_C, OF_B, PACKET_SYN);
    assert_int_equal(next(routers[B]).from, OF_C);
}

static void test_a_lost_host_is_cut_off_and_its_connections_are_reset(void **state)
{
    (void)state;
    expect(7);
    assert_true(dial(A, 7));
    put(routers[B], OF_B, OF_A, PACKET_SYN | PACKET_ACK);
    assert_int_equal(next(routers[A]).from, OF_B);
    tell(B, CARRIER_LOST, A, -1);
    assert_int_equal(next(routers[B]).flags, PACKET_RST);
    for (int count = 0; link_of(A) != CARRIER_UNLINKED;) {
        turn(&count);
    }
    tell(B, CARRIER_BACK, A, -1);
    expect(8);
    assert_true(dial(A, 8));
    assert_int_equal(next(routers[A]).flags, PACKET_ACK); /* the probe */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_only_the_offered_key_connects_and_only_once),
        TEST(test_packets_wait_for_the_connection_and_arrive_whole),
        TEST(test_a_host_speaks_only_for_its_own_replicas),
        TEST(test_a_lost_host_is_cut_off_and_its_connections_are_reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
