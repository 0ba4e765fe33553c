#include "node/platform/runtime/keeper/net/datagram.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"

enum { PORT_AT = 2, ADDRESS_AT = 4, MAPPED_AT = 14, V4_AT = 16 };

void datagram_prepare(int fd)
{
    const int room = 1 << 20; /* the kernel charges even a small frame about 1 KB */

    if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room) != 0) {
        (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room);
    }
}

static size_t payload_size(const struct datagram_stream *stream)
{
    return (size_t)stream->header[0] << 8 | stream->header[1];
}

/* Reads the `size` bytes that follow the first `offset` bytes of the frame. */
static enum datagram_result fill(struct datagram_stream *stream, int fd, uint8_t *part,
                                 size_t offset, size_t size)
{
    while (stream->received < offset + size) {
        const size_t have = stream->received - offset;
        const ssize_t got = recv(fd, part + have, size - have, MSG_DONTWAIT);
        if (got <= 0) {
            return got < 0 && errno == EAGAIN ? DATAGRAM_NONE : DATAGRAM_CLOSED;
        }
        stream->received += (size_t)got;
    }
    return DATAGRAM_RECEIVED;
}

enum datagram_result datagram_receive(struct datagram_stream *stream, int fd, struct datagram *out)
{
    if (stream->received == 0) {
        free(stream->payload);
        stream->payload = NULL;
    }
    enum datagram_result result = fill(stream, fd, stream->header, 0, DATAGRAM_HEADER_SIZE);
    if (result != DATAGRAM_RECEIVED) {
        return result;
    }
    if (stream->payload == NULL) {
        stream->payload = malloc(payload_size(stream) + 1);
        FLY_CHECK(stream->payload != NULL);
    }
    result = fill(stream, fd, stream->payload, DATAGRAM_HEADER_SIZE, payload_size(stream));
    if (result != DATAGRAM_RECEIVED) {
        return result;
    }
    stream->received = 0;
    *out = (struct datagram){
        .peer.v6.sin6_family = AF_INET6, .data = stream->payload, .size = payload_size(stream)};
    memcpy(&out->peer.v6.sin6_port, stream->header + PORT_AT, sizeof(in_port_t));
    memcpy(&out->peer.v6.sin6_addr, stream->header + ADDRESS_AT, sizeof(struct in6_addr));
    ip_address_unmap(&out->peer);
    return DATAGRAM_RECEIVED;
}

bool datagram_flush(struct datagram_stream *stream, int fd)
{
    if (stream->unsent == NULL) {
        return true;
    }
    const ssize_t put = send(fd, stream->unsent, stream->unsent_size, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (put > 0) {
        stream->unsent_size -= (size_t)put;
        memmove(stream->unsent, stream->unsent + put, stream->unsent_size);
    }
    if (stream->unsent_size == 0) {
        free(stream->unsent);
        stream->unsent = NULL;
    }
    return stream->unsent == NULL;
}

bool datagram_send(struct datagram_stream *stream, int fd, const struct datagram *datagram)
{
    const union ip_address *peer = &datagram->peer;
    uint8_t header[DATAGRAM_HEADER_SIZE] = {(uint8_t)(datagram->size >> 8),
                                            (uint8_t)datagram->size};
    struct iovec parts[] = {{header, sizeof header},
                            {(void *)(uintptr_t)datagram->data, datagram->size}};
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = FLY_ARRAY_COUNT(parts)};

    FLY_CHECK(datagram->size <= DATAGRAM_MAX);
    memcpy(header + PORT_AT, &peer->v4.sin_port, sizeof(in_port_t)); /* of either family */
    if (peer->any.sa_family == AF_INET) {
        memset(header + MAPPED_AT, 0xff, V4_AT - MAPPED_AT);
        memcpy(header + V4_AT, &peer->v4.sin_addr, sizeof(struct in_addr));
    } else {
        memcpy(header + ADDRESS_AT, &peer->v6.sin6_addr, sizeof(struct in6_addr));
    }
    const ssize_t put =
        datagram_flush(stream, fd) ? sendmsg(fd, &message, MSG_DONTWAIT | MSG_NOSIGNAL) : -1;
    const size_t size = sizeof header + datagram->size;
    if (put > 0 && (size_t)put < size) {
        stream->unsent = malloc(size);
        FLY_CHECK(stream->unsent != NULL);
        memcpy(stream->unsent, header, sizeof header);
        memcpy(stream->unsent + sizeof header, datagram->data, datagram->size);
        stream->unsent_size = size - (size_t)put;
        memmove(stream->unsent, stream->unsent + put, stream->unsent_size);
    }
    return put > 0;
}

void datagram_stream_fini(struct datagram_stream *stream)
{
    free(stream->payload);
    free(stream->unsent);
    *stream = (struct datagram_stream){.received = 0};
}
