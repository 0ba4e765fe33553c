/* The parts of a VM's network that need no VM: its subnet, the host's resolv.conf, and frames. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/net/datagram.h"
#include "node/platform/runtime/keeper/net/subnet.h"
#include "node/platform/runtime/keeper/private_net/host_resolver.h"
#include "proto/base/check.h"

static void test_subnet(void **state)
{
    static const struct {
        const char *what;
        uint32_t destination;
        uint32_t mask;
        uint32_t subnet;
    } rows[] = {
        {"a default route", 0, 0, 0x0afb5700},
        {"a VPN's half of all addresses", 0, 0x80000000, 0x0afb5700},
        {"a LAN in 10.0.2.0/24", 0x0a000200, 0xffffff00, 0x0afb5700},
        {"a LAN in 10.0.0.0/8", 0x0a000000, 0xff000000, 0xac1dfb00},
        {"one machine in the subnet", 0x0afb5709, 0xffffffff, 0xac1dfb00},
    };
    char path[64];

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        const int fd = memfd_create("route", MFD_CLOEXEC);
        assert_true(
            dprintf(fd,
                    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\n"
                    "eth0\t%08X\t00000000\t0001\t0\t0\t0\t%08X\t0\n",
                    htonl(rows[i].destination), htonl(rows[i].mask)) > 0);
        (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        if (subnet_choose(path) != rows[i].subnet) {
            fail_msg("%s: %08x", rows[i].what, subnet_choose(path));
        }
        (void)close(fd);
    }
}

static void test_resolv_conf(void **state)
{
    static char text[] =
        "# nameserver 192.0.2.1\ndomain old.test\nsearch a.test . b.test ; c.test\n"
        "nameserver fe80::1%7\nnameserver nonsense\nnameserver\t127.0.0.53\r\n"
        "options timeout:1 ndots:2\noptions edns0 attempts:1";
    FILE *file = fmemopen(text, sizeof text - 1, "r");
    struct host_resolver host;

    (void)state;
    host_resolver_read(file, &host);
    (void)fclose(file);
    assert_string_equal(host.search, " a.test b.test");
    assert_string_equal(host.options, " ndots:2 edns0");
    assert_int_equal(host.server_count, 2);
    assert_int_equal(host.servers[0].v6.sin6_scope_id, 7);
    assert_int_equal(ntohl(host.servers[1].v4.sin_addr.s_addr), 0x7f000035);
    assert_int_equal(ntohs(host.servers[1].v4.sin_port), DNS_PORT);
}

static void test_own_resolver(void **state)
{
    static const char before[] = "nameserver 192.0.2.1\ndomain a.test\noptions edns0\n";
    static const struct {
        const char *container;
        const char *after;
        int servers; /* to which the VM's name server forwards */
    } rows[] = {
        {"{}", before, 0},
        {"{\"dns\":[\"127.0.0.11\"]}", before, 0},
        {"{\"dns\":[\"127.0.0.11\",\"::1\"]}", before, 1},
        {"{\"dns_search\":[\".\"]}", "nameserver 192.0.2.1\noptions edns0\n", 0},
        {"{\"dns_search\":[\"b\",\"c\"],\"dns_options\":[\"timeout:1\"]}",
         "nameserver 192.0.2.1\nsearch flylight.internal b c\noptions timeout:1\n", 0},
        {"{\"host_network\":true,\"dns\":[\"::1\",\"192.0.2.2\"],\"dns_search\":[\"b\"]}",
         "options edns0\nnameserver ::1\nnameserver 192.0.2.2\nsearch b\n", 2},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        json_t *json = json_loads(rows[i].container, 0, NULL);
        struct vm_container container;
        struct host_resolver given;
        struct fly_error error;
        assert_int_equal(vm_container_unpack(json, &container, &error), FLY_OK);
        char *text = host_resolver_override(strdup(before), &container);
        assert_string_equal(text, rows[i].after);
        assert_int_equal(host_resolver_given(&container, &given), rows[i].servers > 0);
        assert_int_equal(given.server_count, rows[i].servers);
        free(text);
        json_decref(json);
    }
}

/* A full socket drops whole datagrams, and never a part of one. */
static void test_full_stream(void **state)
{
    static uint8_t payload[60000];
    const int room = 20000;
    struct datagram_stream sender = {.received = 0};
    struct datagram_stream receiver = {.received = 0};
    struct datagram datagram = {source_loopback(AF_INET6, 9), payload, sizeof payload};
    struct datagram got;
    int ends[2];

    (void)state;
    for (size_t i = 0; i < sizeof payload; i++) {
        payload[i] = (uint8_t)(i % 251);
    }
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    assert_int_equal(setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    assert_true(datagram_send(&sender, ends[0], &datagram));
    assert_non_null(sender.unsent);
    assert_false(datagram_send(&sender, ends[0], &datagram));
    assert_int_equal(datagram_receive(&receiver, ends[1], &got), DATAGRAM_NONE);
    assert_true(datagram_flush(&sender, ends[0]));
    assert_int_equal(datagram_receive(&receiver, ends[1], &got), DATAGRAM_RECEIVED);
    assert_int_equal(got.size, sizeof payload);
    assert_memory_equal(got.data, payload, sizeof payload);
    assert_int_equal(datagram_receive(&receiver, ends[1], &got), DATAGRAM_NONE);
    datagram_stream_fini(&sender);
    datagram_stream_fini(&receiver);
    (void)close(ends[0]);
    (void)close(ends[1]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_subnet), cmocka_unit_test(test_resolv_conf),
        cmocka_unit_test(test_own_resolver), cmocka_unit_test(test_full_stream)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
