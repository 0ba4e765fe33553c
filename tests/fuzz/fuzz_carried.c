/*
 * Bytes as a stream of packets from another host that arrives in pieces. Each frame is the next
 * part of the stream, and a TCP header survives being written and read again.
 */
#include <string.h>

#include "node/platform/net/private/packet.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { PIECE = 7 };

static void decode(struct fly_bytes frame)
{
    uint8_t segment[PACKET_SEGMENT_SIZE];
    struct packet_head head;
    struct packet_head again;

    if (packet_decode(frame, &head) && head.tcp) {
        packet_encode_segment(&head, segment);
        FLY_CHECK(packet_decode((struct fly_bytes){segment, sizeof segment}, &again));
        FLY_CHECK(again.tcp && !again.has_data && again.from == head.from && again.to == head.to &&
                  again.from_port == head.from_port && again.to_port == head.to_port &&
                  again.sequence == head.sequence && again.acknowledged == head.acknowledged &&
                  again.flags == head.flags);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct packet_reader reader;
    enum packet_result result = PACKET_MORE;
    size_t done = 0;

    reader.size = 0;
    decode((struct fly_bytes){data, size}); /* here a sanitizer sees a read beyond the end */
    for (size_t at = 0; at < size && result != PACKET_BROKEN; at += PIECE) {
        struct fly_bytes in = {data + at, size - at < PIECE ? size - at : PIECE};
        struct fly_bytes frame;
        while ((result = packet_read(&reader, &in, &frame)) == PACKET_FRAME) {
            done += PACKET_PREFIX_SIZE;
            FLY_CHECK(done + frame.size <= size &&
                      memcmp(frame.data, data + done, frame.size) == 0);
            done += frame.size;
            decode(frame);
        }
        FLY_CHECK(result == PACKET_BROKEN || in.size == 0);
    }
    FLY_CHECK(result == PACKET_BROKEN || reader.size == size - done);
    return 0;
}
