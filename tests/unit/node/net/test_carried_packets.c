/* packet and flows: the frames between hosts, and the resets for a lost host. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/platform/net/private/flows.h"
#include "proto/base/check.h"

#define NEAR UINT32_C(0xac172001)
#define FAR UINT32_C(0xac17c802)

enum { IP = PACKET_VIRTIO_SIZE, TCP = IP + 20, HOST = 7, NEAR_PORT = 40000, FAR_PORT = 5432 };

static const struct packet_head sample = {NEAR,       FAR,        true,       NEAR_PORT, FAR_PORT,
                                          0xfffffffe, 0x01020304, PACKET_ACK, false};

static void test_a_segment_has_these_bytes(void **state)
{
    static const uint8_t expected[PACKET_SEGMENT_SIZE - IP] = {
        0x45, 0x00, 0x00, 0x28, 0x00, 0x00, 0x00, 0x00, 0x40, 0x06, 0x3a, 0x9e, 0xac, 0x17,
        0x20, 0x01, 0xac, 0x17, 0xc8, 0x02, 0x9c, 0x40, 0x15, 0x38, 0xff, 0xff, 0xff, 0xfe,
        0x01, 0x02, 0x03, 0x04, 0x50, 0x10, 0x00, 0x00, 0xba, 0x24, 0x00, 0x00};
    uint8_t frame[PACKET_SEGMENT_SIZE];

    (void)state;
    packet_encode_segment(&sample, frame);
    assert_memory_equal(frame, (uint8_t[IP]){0}, IP);
    assert_memory_equal(frame + IP, expected, sizeof expected);
}

static void test_decode(void **state)
{
    static const struct {
        const char *what;
        size_t size;
        size_t at;
        uint8_t value;
        bool ip, tcp, has_data;
    } rows[] = {
        {"a bare segment", PACKET_SEGMENT_SIZE, 0, 0, true, true, false},
        {"with data", PACKET_SEGMENT_SIZE + 1, 0, 0, true, true, true},
        {"with TCP options", PACKET_SEGMENT_SIZE + 4, TCP + 12, 0x60, true, true, false},
        {"not to be fragmented", PACKET_SEGMENT_SIZE, IP + 6, 0x40, true, true, false},
        {"a first fragment", PACKET_SEGMENT_SIZE, IP + 6, 0x20, true, false, false},
        {"a later fragment", PACKET_SEGMENT_SIZE, IP + 7, 1, true, false, false},
        {"UDP", PACKET_SEGMENT_SIZE, IP + 9, 17, true, false, false},
        {"half a TCP header", PACKET_SEGMENT_SIZE - 1, 0, 0, true, false, false},
        {"IP options beyond the end", PACKET_SEGMENT_SIZE, IP, 0x4f, true, false, false},
        {"an IP header that is too short", PACKET_SEGMENT_SIZE, IP, 0x44, true, false, false},
        {"IPv6", PACKET_SEGMENT_SIZE, IP, 0x65, false, false, false},
        {"half an IP header", TCP - 1, 0, 0, false, false, false},
        {"nothing", 0, 0, 0, false, false, false},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        uint8_t frame[PACKET_SEGMENT_SIZE + 4] = {0};
        struct packet_head h = {.from = 0};
        packet_encode_segment(&sample, frame);
        frame[rows[i].at] = rows[i].value;
        if (packet_decode((struct fly_bytes){frame, rows[i].size}, &h) != rows[i].ip ||
            h.tcp != rows[i].tcp || h.has_data != rows[i].has_data ||
            (rows[i].ip && (h.from != NEAR || h.to != FAR)) ||
            (h.tcp &&
             (h.from_port != NEAR_PORT || h.to_port != FAR_PORT || h.sequence != sample.sequence ||
              h.acknowledged != sample.acknowledged || h.flags != PACKET_ACK))) {
            fail_msg("%s", rows[i].what);
        }
    }
}

static void test_frames_arrive_in_any_pieces(void **state)
{
    static const size_t sizes[] = {50, 0, PACKET_FRAME_MAX, 1};
    static const size_t pieces[] = {1, 3, 54, 65536, 1 << 20};
    static uint8_t stream[2 * PACKET_FRAME_MAX];
    static struct packet_reader reader;
    size_t starts[FLY_ARRAY_COUNT(sizes)];
    size_t total = 0;
    struct fly_bytes frame;

    (void)state;
    for (size_t i = 0; i < sizeof stream; i++) {
        stream[i] = (uint8_t)(i % 251);
    }
    for (size_t i = 0; i < FLY_ARRAY_COUNT(sizes); i++) {
        packet_put_prefix(stream + total, sizes[i]);
        starts[i] = total + PACKET_PREFIX_SIZE;
        total = starts[i] + sizes[i];
    }
    assert_memory_equal(stream, "\0\0\0\x32", PACKET_PREFIX_SIZE);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(pieces); i++) {
        size_t count = 0;
        for (size_t at = 0; at < total; at += pieces[i]) {
            struct fly_bytes in = {stream + at, total - at < pieces[i] ? total - at : pieces[i]};
            for (; packet_read(&reader, &in, &frame) == PACKET_FRAME; count++) {
                assert_true(count < FLY_ARRAY_COUNT(sizes) && frame.size == sizes[count]);
                assert_memory_equal(frame.data, stream + starts[count], frame.size);
            }
            assert_int_equal(in.size, 0);
        }
        assert_int_equal(count, FLY_ARRAY_COUNT(sizes));
    }
    packet_put_prefix(stream, PACKET_FRAME_MAX + 1);
    assert_int_equal(packet_read(&reader, &(struct fly_bytes){stream, total}, &frame),
                     PACKET_BROKEN);
}

/* --- flows --- */

static struct flows flows;

struct sent {
    size_t count;
    struct packet_head last;
};

static void take(void *user, struct fly_bytes frame)
{
    struct sent *sent = user;

    sent->count++;
    assert_true(packet_decode(frame, &sent->last) && sent->last.tcp);
}

/* Capitals are outgoing. s: SYN; y: SYN and ACK; a: ACK; d: 10 bytes of data; f: FIN; r: RST. The
 * near end's first sequence number is 100, and the far end's is 900. */
static void play(const char *segments, uint16_t near_port)
{
    uint32_t next[2] = {900, 100};

    for (const char *at = segments; *at != '\0'; at++) {
        const bool out = *at < 'a';
        const int kind = *at | ('a' - 'A');
        const struct packet_head head = {
            .from = out ? NEAR : FAR,
            .to = out ? FAR : NEAR,
            .tcp = true,
            .from_port = out ? near_port : FAR_PORT,
            .to_port = out ? FAR_PORT : near_port,
            .sequence = next[out],
            .acknowledged = next[!out],
            .flags = (uint8_t)((kind == 's' || kind == 'y' ? PACKET_SYN : 0) |
                               (kind == 'f' ? PACKET_FIN : 0) | (kind == 'r' ? PACKET_RST : 0) |
                               (kind != 's' && kind != 'r' ? PACKET_ACK : 0)),
            .has_data = kind == 'd'};
        flows_note(&flows, HOST, &head, out);
        next[out] += kind == 'd' ? 10 : kind != 'a';
    }
}

static void test_a_lost_host_resets_the_open_connections(void **state)
{
    static const struct {
        const char *what;
        const char *segments;
        uint32_t reset_at; /* 0: there is no reset */
        uint32_t probe_at;
    } rows[] = {
        {"a new outgoing connection", "SyA", 901, 100},
        {"a new incoming one", "sYa", 901, 100},
        {"after data", "SyADadA", 911, 110},
        {"one from before the node's restart", "Da", 900, 109},
        {"the near end waits for the rest", "SyAFa", 901, 101},
        {"no answer yet", "S", 0, 0},
        {"closed by the near end", "SyAFafA", 0, 0},
        {"closed by the far end", "SyAfAFa", 0, 0},
        {"reset by the near end", "SyAR", 0, 0},
        {"reset by the far end", "SyAr", 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct sent reset = {.count = 0};
        struct sent probe = {.count = 0};
        memset(&flows, 0, sizeof flows);
        play(rows[i].segments, NEAR_PORT);
        flows_reset(&flows, HOST + 1, take, &reset);
        flows_probe(&flows, HOST, take, &probe);
        assert_int_equal(reset.count + probe.count, 0);
        for (int twice = 0; twice < 2; twice++) {
            flows_reset(&flows, HOST, take, &reset);
        }
        for (int twice = 0; twice < 2; twice++) {
            flows_probe(&flows, HOST, take, &probe);
        }
        if (reset.count != (rows[i].reset_at != 0) || probe.count != reset.count ||
            reset.last.sequence != rows[i].reset_at || probe.last.sequence != rows[i].probe_at) {
            fail_msg("%s: %zu resets at %u, %zu probes at %u", rows[i].what, reset.count,
                     reset.last.sequence, probe.count, probe.last.sequence);
        }
        assert_true(reset.count == 0 ||
                    (reset.last.flags == PACKET_RST && reset.last.to == NEAR &&
                     reset.last.to_port == NEAR_PORT && probe.last.flags == PACKET_ACK &&
                     probe.last.to == FAR && probe.last.to_port == FAR_PORT));
    }
}

static void test_many_connections(void **state)
{
    static const struct {
        uint32_t opened;
        size_t at_least;
    } rows[] = {{FLOWS_MAX / 8, FLOWS_MAX / 8}, {UINT16_MAX, FLOWS_MAX - FLOWS_MAX / 8}};

    (void)state;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(rows); i++) {
        struct sent reset = {.count = 0};
        memset(&flows, 0, sizeof flows);
        for (uint32_t port = 1; port <= rows[i].opened; port++) {
            play("SyA", (uint16_t)port);
        }
        flows_reset(&flows, HOST, take, &reset);
        assert_in_range(reset.count, rows[i].at_least, rows[i].opened);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_segment_has_these_bytes),
        cmocka_unit_test(test_decode),
        cmocka_unit_test(test_frames_arrive_in_any_pieces),
        cmocka_unit_test(test_a_lost_host_resets_the_open_connections),
        cmocka_unit_test(test_many_connections),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
