/*
 * packet - the IP packets that are carried between hosts. Sources: RFC 791, RFC 9293. Pure.
 *
 * A connection between two hosts has them back to back, each as its size (4 bytes, big-endian) and
 * a frame. A frame is what the router's device gives: a struct virtio_net_hdr, then an IPv4 packet.
 */
#ifndef FLY_NODE_NET_PRIVATE_PACKET_H
#define FLY_NODE_NET_PRIVATE_PACKET_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

enum {
    PACKET_PREFIX_SIZE = 4,
    PACKET_VIRTIO_SIZE = 10,
    PACKET_FRAME_MAX = PACKET_VIRTIO_SIZE + 65535,
    PACKET_SEGMENT_SIZE = PACKET_VIRTIO_SIZE + 40, /* a frame with TCP and no data */
};

enum { PACKET_FIN = 1, PACKET_SYN = 2, PACKET_RST = 4, PACKET_ACK = 16 };

/* In host byte order. */
struct packet_head {
    uint32_t from;
    uint32_t to;
    bool tcp; /* the rest is set */
    uint16_t from_port;
    uint16_t to_port;
    uint32_t sequence;
    uint32_t acknowledged;
    uint8_t flags;
    bool has_data;
};

/* False: the frame has no IPv4 packet. */
bool packet_decode(struct fly_bytes frame, struct packet_head *out);
void packet_encode_segment(const struct packet_head *head, uint8_t out[static PACKET_SEGMENT_SIZE]);

/* Finds the frames in a stream. Initially `size` is zero. */
struct packet_reader {
    size_t size;
    uint8_t buffer[PACKET_PREFIX_SIZE + PACKET_FRAME_MAX];
};

enum packet_result { PACKET_FRAME, PACKET_MORE, PACKET_BROKEN };

/* Takes bytes from the start of `in`. `frame` is valid until the next call. */
enum packet_result packet_read(struct packet_reader *r, struct fly_bytes *in,
                               struct fly_bytes *frame);
void packet_put_prefix(uint8_t out[static PACKET_PREFIX_SIZE], size_t frame_size);
size_t packet_get_prefix(const uint8_t prefix[static PACKET_PREFIX_SIZE]);

#endif
