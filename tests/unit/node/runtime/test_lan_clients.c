/* lan_clients: which addresses belong to the LAN. */
#include <arpa/inet.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/net/lan_clients.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

static void networks_contain_their_addresses(void **state)
{
    static const struct {
        const char *what;
        const char *networks;
        const char *address;
        bool expected;
    } cases[] = {
        {"a private address", LAN_RANGES, "192.168.1.7", true},
        {"the end of a range that splits a byte", LAN_RANGES, "172.31.255.255", true},
        {"just past it", LAN_RANGES, "172.32.0.0", false},
        {"just before the shared range", LAN_RANGES, "100.63.255.255", false},
        {"a public address", LAN_RANGES, "203.0.113.9", false},
        {"a private address at an IPv6 socket", LAN_RANGES, "::ffff:10.0.0.1", true},
        {"a public address at an IPv6 socket", LAN_RANGES, "::ffff:203.0.113.9", false},
        {"a unique local address", LAN_RANGES, "fd00::1", true},
        {"an IPv6 address that begins like 10/8", LAN_RANGES, "a00::1", false},
        {"one address, in a line of the file", ",198.51.100.1,203.0.113.9\n", "203.0.113.9", true},
        {"its neighbour", "203.0.113.9", "203.0.113.8", false},
        {"an IPv6 network", "2001:db8:17::/48", "2001:db8:17:1::2", true},
        {"no network", "", "203.0.113.9", false},
        {"invalid entries", "203.0.113.9/,203.0.113.9/33,203.0.113.9/x,/0", "203.0.113.9", false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(cases); i++) {
        const bool six = strchr(cases[i].address, ':') != NULL;
        union ip_address at = {.v6.sin6_family = six ? AF_INET6 : AF_INET};
        assert_int_equal(inet_pton(at.any.sa_family, cases[i].address,
                                   six ? (void *)&at.v6.sin6_addr : &at.v4.sin_addr),
                         1);
        if (lan_networks_contain(cases[i].networks, &at) != cases[i].expected) {
            fail_msg("%s", cases[i].what);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(networks_contain_their_addresses)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
