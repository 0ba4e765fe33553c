/*
 * datagram - UDP datagrams as frames on a stream socket, which tunnels carry like any connection.
 *
 * One stream leads to one port of one VM, and serves any number of peers. A frame has the size of
 * the payload and the peer's port (2 bytes each, big-endian), the peer's address (16 bytes; IPv4 is
 * mapped), and the payload. A reply names the peer that it is for. Shell; never waits.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_NET_DATAGRAM_H
#define FLY_NODE_RUNTIME_KEEPER_NET_DATAGRAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/net/source.h"

enum {
    DATAGRAM_HEADER_SIZE = 20,
    DATAGRAM_MAX = 65535,
    DATAGRAM_IDLE_MS = 120000, /* a silent peer is forgotten then; RFC 4787's minimum for a NAT */
};

struct datagram {
    union ip_address peer; /* AF_INET or AF_INET6. A received peer is never IPv4-mapped. */
    const uint8_t *data;
    size_t size;
};

/* The frames that are partly received or partly sent. Initially all zero. */
struct datagram_stream {
    uint8_t header[DATAGRAM_HEADER_SIZE];
    size_t received; /* of the header and the payload */
    uint8_t *payload;
    uint8_t *unsent; /* not NULL: call datagram_flush() when the socket is writable */
    size_t unsent_size;
};

enum datagram_result { DATAGRAM_RECEIVED, DATAGRAM_NONE, DATAGRAM_CLOSED };

/* Enlarges the socket's buffer for bursts, as far as the process may. */
void datagram_prepare(int fd);
/* `out` is valid until the next call. */
enum datagram_result datagram_receive(struct datagram_stream *stream, int fd, struct datagram *out);
/* False: the datagram was dropped, because the socket is full or closed. */
bool datagram_send(struct datagram_stream *stream, int fd, const struct datagram *datagram);
/* Whether nothing is left to send. */
bool datagram_flush(struct datagram_stream *stream, int fd);
void datagram_stream_fini(struct datagram_stream *stream);

#endif
