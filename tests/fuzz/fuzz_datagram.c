/*
 * Bytes as a stream of datagram frames that arrives in pieces. Sending the datagrams again gives
 * the same bytes.
 */
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/net/datagram.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PIECE = 7 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t frame[DATAGRAM_HEADER_SIZE + DATAGRAM_MAX];
    struct datagram_stream stream = {.received = 0};
    struct datagram datagram;
    size_t done = 0;
    int ends[2];

    FLY_CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
    for (size_t at = 0; at < size; at += PIECE) {
        FLY_CHECK(write(ends[0], data + at, size - at < PIECE ? size - at : PIECE) > 0);
        while (datagram_receive(&stream, ends[1], &datagram) == DATAGRAM_RECEIVED) {
            const size_t whole = DATAGRAM_HEADER_SIZE + datagram.size;
            FLY_CHECK(datagram_send(&stream, ends[1], &datagram));
            FLY_CHECK(read(ends[0], frame, sizeof frame) == (ssize_t)whole);
            FLY_CHECK(done + whole <= size && memcmp(frame, data + done, whole) == 0);
            done += whole;
        }
    }
    FLY_CHECK(stream.received == size - done);
    (void)close(ends[0]);
    FLY_CHECK(datagram_receive(&stream, ends[1], &datagram) == DATAGRAM_CLOSED);
    (void)close(ends[1]);
    datagram_stream_fini(&stream);
    return 0;
}
