#include "node/platform/net/private/packet.h"

#include <string.h>

enum { IP_SIZE = 20, TCP_SIZE = 20, PROTOCOL_TCP = 6, FRAGMENT_MASK = 0x3fff, HOPS = 64 };
enum { IP_FRAGMENT = 6, IP_HOPS = 8, IP_PROTOCOL = 9, IP_SUM = 10, IP_FROM = 12, IP_TO = 16 };
enum { TCP_SEQUENCE = 4, TCP_ACKNOWLEDGED = 8, TCP_OFFSET = 12, TCP_FLAGS = 13, TCP_SUM = 16 };

static uint32_t get(const uint8_t *at, size_t size)
{
    uint32_t value = 0;

    for (size_t i = 0; i < size; i++) {
        value = value << 8 | at[i];
    }
    return value;
}

static void put(uint8_t *at, size_t size, uint32_t value)
{
    for (size_t i = size; i-- > 0; value >>= 8) {
        at[i] = (uint8_t)value;
    }
}

bool packet_decode(struct fly_bytes frame, struct packet_head *out)
{
    if (frame.size < PACKET_VIRTIO_SIZE + IP_SIZE || frame.data[PACKET_VIRTIO_SIZE] >> 4 != 4) {
        return false;
    }
    const uint8_t *ip = frame.data + PACKET_VIRTIO_SIZE;
    const size_t size = frame.size - PACKET_VIRTIO_SIZE;
    const size_t ip_size = (size_t)(ip[0] & 0xf) * 4;

    *out = (struct packet_head){.from = get(ip + IP_FROM, 4), .to = get(ip + IP_TO, 4)};
    out->tcp = ip[IP_PROTOCOL] == PROTOCOL_TCP && ip_size >= IP_SIZE &&
               (get(ip + IP_FRAGMENT, 2) & FRAGMENT_MASK) == 0 && ip_size + TCP_SIZE <= size;
    if (out->tcp) {
        const uint8_t *tcp = ip + ip_size;
        out->from_port = (uint16_t)get(tcp, 2);
        out->to_port = (uint16_t)get(tcp + 2, 2);
        out->sequence = get(tcp + TCP_SEQUENCE, 4);
        out->acknowledged = get(tcp + TCP_ACKNOWLEDGED, 4);
        out->flags = tcp[TCP_FLAGS];
        out->has_data = ip_size + (size_t)(tcp[TCP_OFFSET] >> 4) * 4 < size;
    }
    return true;
}

static uint32_t checksum(uint32_t sum, const uint8_t *data, size_t size)
{
    for (size_t i = 0; i < size; i += 2) {
        sum += get(data + i, 2);
    }
    sum = (sum & UINT16_MAX) + (sum >> 16);
    return ~(sum + (sum >> 16));
}

void packet_encode_segment(const struct packet_head *head, uint8_t out[static PACKET_SEGMENT_SIZE])
{
    uint8_t *ip = out + PACKET_VIRTIO_SIZE;
    uint8_t *tcp = ip + IP_SIZE;

    memset(out, 0, PACKET_SEGMENT_SIZE);
    ip[0] = 4 << 4 | IP_SIZE / 4;
    put(ip + 2, 2, IP_SIZE + TCP_SIZE);
    ip[IP_HOPS] = HOPS;
    ip[IP_PROTOCOL] = PROTOCOL_TCP;
    put(ip + IP_FROM, 4, head->from);
    put(ip + IP_TO, 4, head->to);
    put(ip + IP_SUM, 2, checksum(0, ip, IP_SIZE));
    put(tcp, 2, head->from_port);
    put(tcp + 2, 2, head->to_port);
    put(tcp + TCP_SEQUENCE, 4, head->sequence);
    put(tcp + TCP_ACKNOWLEDGED, 4, head->acknowledged);
    tcp[TCP_OFFSET] = TCP_SIZE / 4 << 4;
    tcp[TCP_FLAGS] = head->flags;
    /* The pseudo-header has both addresses, which precede the TCP header here too. */
    put(tcp + TCP_SUM, 2,
        checksum(PROTOCOL_TCP + TCP_SIZE, ip + IP_FROM, IP_SIZE - IP_FROM + TCP_SIZE));
}

void packet_put_prefix(uint8_t out[static PACKET_PREFIX_SIZE], size_t frame_size)
{
    put(out, PACKET_PREFIX_SIZE, (uint32_t)frame_size);
}

size_t packet_get_prefix(const uint8_t prefix[static PACKET_PREFIX_SIZE])
{
    return get(prefix, PACKET_PREFIX_SIZE);
}

/* Whether the reader has `wanted` bytes now. */
static bool fill(struct packet_reader *r, struct fly_bytes *in, size_t wanted)
{
    const size_t lacking = wanted > r->size ? wanted - r->size : 0;
    const size_t size = lacking < in->size ? lacking : in->size;

    if (size > 0) {
        memcpy(r->buffer + r->size, in->data, size);
        r->size += size;
        in->data += size;
        in->size -= size;
    }
    return r->size >= wanted;
}

enum packet_result packet_read(struct packet_reader *r, struct fly_bytes *in,
                               struct fly_bytes *frame)
{
    if (!fill(r, in, PACKET_PREFIX_SIZE)) {
        return PACKET_MORE;
    }
    const size_t size = packet_get_prefix(r->buffer);
    if (size > PACKET_FRAME_MAX) {
        return PACKET_BROKEN;
    }
    if (!fill(r, in, PACKET_PREFIX_SIZE + size)) {
        return PACKET_MORE;
    }
    r->size = 0;
    *frame = (struct fly_bytes){r->buffer + PACKET_PREFIX_SIZE, size};
    return PACKET_FRAME;
}
