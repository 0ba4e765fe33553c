/*
 * syn - reads the packet that opens a TCP connection, and writes the two packets that can follow
 * from it: the same one again, and a refusal. Sources: RFC 791, RFC 9293. Pure.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_SYN_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_SYN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum {
    SYN_PACKET_MAX = 20 + 60, /* both headers, the second one with options */
    SYN_ADMITTED = 0x464c,    /* in the urgent pointer, which means nothing without its flag */
};

/* Numbers are in host byte order. */
struct syn {
    uint32_t from;
    uint32_t to;
    uint16_t from_port;
    uint16_t to_port;
    uint32_t sequence;
    uint8_t header[SYN_PACKET_MAX - 20]; /* of TCP */
    size_t header_size;
};

/* False: it is not an IPv4 packet that opens a connection. Data after the headers is ignored. */
bool syn_decode(struct fly_bytes packet, struct syn *out);
/* These return the size. The kernel fills in the IP header's length and checksum. */
size_t syn_encode_admitted(const struct syn *syn, uint8_t out[static SYN_PACKET_MAX]);
size_t syn_encode_refusal(const struct syn *syn, uint8_t out[static SYN_PACKET_MAX]);

#endif
