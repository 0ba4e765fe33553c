/* proxy_header: the visitor's address and the id, and nothing from a damaged header. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/ports/proxy_header.h"

#define SIGNATURE "\r\n\r\n\0\r\nQUIT\n\x21"

static void a_header_ends_before_the_visitors_bytes(void **state)
{
    static const uint8_t v4[] = SIGNATURE "\x11\0\x15"
                                          "\xc0\0\2\7\x0a\0\0\1\x80\0\1\xbb"
                                          "\4\0\1-"
                                          "\5\0\2T1"
                                          "hello";
    const size_t size = sizeof v4 - sizeof "hello";
    uint8_t damaged[sizeof v4];
    struct proxy_header header;

    (void)state;
    assert_int_equal(proxy_header_parse(v4, sizeof v4, &header), size);
    assert_int_equal(header.source.any.sa_family, AF_INET);
    assert_int_equal(ntohl(header.source.v4.sin_addr.s_addr), 0xc0000207);
    assert_string_equal(header.id, "T1");
    for (size_t cut = 0; cut < size; cut++) {
        assert_int_equal(proxy_header_parse(v4, cut, &header), 0);
    }
    memcpy(damaged, v4, sizeof v4);
    damaged[size - 3] = 3; /* the id would reach beyond the header */
    assert_int_equal(proxy_header_parse(damaged, sizeof damaged, &header), 0);
}

static void a_header_has_room_for_its_addresses(void **state)
{
    uint8_t v6[16 + 36] = SIGNATURE "\x21\0\x24\x20\x01\x0d\xb8";
    struct proxy_header header;

    (void)state;
    assert_int_equal(proxy_header_parse(v6, sizeof v6, &header), sizeof v6);
    assert_int_equal(header.source.any.sa_family, AF_INET6);
    assert_memory_equal(&header.source.v6.sin6_addr, v6 + 16, 16);
    assert_string_equal(header.id, "");
    v6[15] = 12;
    assert_int_equal(proxy_header_parse(v6, sizeof v6, &header), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_header_ends_before_the_visitors_bytes),
        cmocka_unit_test(a_header_has_room_for_its_addresses),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
