#include "node/platform/runtime/keeper/private_net/syn.h"

#include <string.h>

enum { IP_SIZE = 20, TCP_SIZE = 20, PROTOCOL_TCP = 6 };
enum { FLAG_SYN = 0x02, FLAG_RST = 0x04, FLAG_ACK = 0x10 };
/* Offsets in the TCP header. */
enum { SEQUENCE = 4, ACKNOWLEDGED = 8, WORDS = 12, FLAGS = 13, CHECKSUM = 16, URGENT = 18 };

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

bool syn_decode(struct fly_bytes packet, struct syn *out)
{
    const size_t ip_size = packet.size >= IP_SIZE ? (size_t)(packet.data[0] & 15) * 4 : 0;

    if (ip_size < IP_SIZE || packet.data[0] >> 4 != 4 || packet.data[9] != PROTOCOL_TCP ||
        packet.size < ip_size + TCP_SIZE) {
        return false;
    }
    const uint8_t *tcp = packet.data + ip_size;
    *out = (struct syn){.from = get(packet.data + 12, 4),
                        .to = get(packet.data + 16, 4),
                        .from_port = (uint16_t)get(tcp, 2),
                        .to_port = (uint16_t)get(tcp + 2, 2),
                        .sequence = get(tcp + SEQUENCE, 4),
                        .header_size = (size_t)(tcp[WORDS] >> 4) * 4};
    if ((tcp[FLAGS] & (FLAG_SYN | FLAG_RST | FLAG_ACK)) != FLAG_SYN ||
        out->header_size < TCP_SIZE || packet.size < ip_size + out->header_size) {
        return false;
    }
    memcpy(out->header, tcp, out->header_size);
    return true;
}

/* `packet` has its TCP header. */
static size_t seal(uint8_t *packet, uint32_t from, uint32_t to, size_t header_size)
{
    uint32_t sum = PROTOCOL_TCP + (uint32_t)header_size;

    memset(packet, 0, IP_SIZE);
    packet[0] = 4 << 4 | IP_SIZE / 4;
    packet[8] = 64; /* time to live */
    packet[9] = PROTOCOL_TCP;
    put(packet + 12, 4, from);
    put(packet + 16, 4, to);
    put(packet + IP_SIZE + CHECKSUM, 2, 0);
    for (size_t i = 12; i < IP_SIZE + header_size; i += 2) { /* both addresses, then the header */
        sum += get(packet + i, 2);
    }
    while (sum > UINT16_MAX) {
        sum = (sum & UINT16_MAX) + (sum >> 16);
    }
    put(packet + IP_SIZE + CHECKSUM, 2, ~sum);
    return IP_SIZE + header_size;
}

size_t syn_encode_admitted(const struct syn *syn, uint8_t out[static SYN_PACKET_MAX])
{
    memcpy(out + IP_SIZE, syn->header, syn->header_size);
    put(out + IP_SIZE + URGENT, 2, SYN_ADMITTED);
    return seal(out, syn->from, syn->to, syn->header_size);
}

size_t syn_encode_refusal(const struct syn *syn, uint8_t out[static SYN_PACKET_MAX])
{
    uint8_t *tcp = out + IP_SIZE;

    memset(tcp, 0, TCP_SIZE);
    put(tcp, 2, syn->to_port);
    put(tcp + 2, 2, syn->from_port);
    put(tcp + ACKNOWLEDGED, 4, syn->sequence + 1);
    tcp[WORDS] = TCP_SIZE / 4 << 4;
    tcp[FLAGS] = FLAG_RST | FLAG_ACK;
    return seal(out, syn->to, syn->from, TCP_SIZE);
}
