/* syn: random packets are read within their bounds, and both answers have a valid checksum. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/runtime/keeper/private_net/syn.h"
#include "proto/base/rng.h"

static void assert_checksum(const uint8_t *packet, size_t size)
{
    size_t sum = 6 + size - 20;

    for (size_t i = 12; i < size; i += 2) {
        sum += (size_t)packet[i] * 256 + packet[i + 1];
    }
    assert_int_equal(sum % 0xffff, 0);
}

static void check_answers(const struct syn *syn)
{
    uint8_t out[SYN_PACKET_MAX];
    struct syn again;
    size_t size = syn_encode_admitted(syn, out);

    assert_checksum(out, size);
    assert_true(syn_decode((struct fly_bytes){out, size}, &again));
    assert_true(again.from == syn->from && again.to == syn->to);
    assert_memory_equal(again.header, syn->header, 16);
    assert_int_equal(out[38] * 256 + out[39], SYN_ADMITTED);
    size = syn_encode_refusal(syn, out);
    assert_checksum(out, size);
    assert_false(syn_decode((struct fly_bytes){out, size}, &again));
    assert_int_equal(out[22] * 256 + out[23], syn->from_port);
    assert_int_equal(out[31], (syn->sequence + 1) % 256);
}

static void test_random_packets(void **state)
{
    struct fly_rng rng;
    struct syn syn;
    int accepted = 0;

    (void)state;
    fly_rng_seed(&rng, 1);
    for (int i = 0; i < 20000; i++) {
        const size_t size = 1 + fly_rng_below(&rng, 130);
        uint8_t *packet = malloc(size);
        fly_rng_fill(&rng, packet, size);
        if (size > 9 && i % 4 != 0) {
            packet[0] = 0x40 | (packet[0] & 15);
            packet[9] = 6;
        }
        if (syn_decode((struct fly_bytes){packet, size}, &syn)) {
            check_answers(&syn);
            accepted++;
        }
        free(packet);
    }
    assert_true(accepted > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_packets)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
