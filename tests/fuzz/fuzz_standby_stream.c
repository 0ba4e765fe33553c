/*
 * Bytes as a stream to a synchronous standby that arrives in pieces. Each frame encodes to the next
 * part of the stream, and a change that fits lies within its volume.
 */
#include "node/platform/runtime/standby/stream/frame.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_bounds(const struct stream_frame *frame)
{
    static const uint64_t sizes[] = {4096, 1 << 30};

    if (stream_frame_fits(frame, sizes, FLY_ARRAY_COUNT(sizes))) {
        FLY_CHECK(frame->volume < FLY_ARRAY_COUNT(sizes));
        FLY_CHECK(frame->kind == STREAM_FRAME_GROW ||
                  (frame->offset <= sizes[frame->volume] &&
                   frame->size <= sizes[frame->volume] - frame->offset));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct stream_reader reader;
    static uint8_t encoded[sizeof reader.buffer];
    const size_t piece = 1 + size % 61;
    enum stream_read result = STREAM_READ_MORE;
    size_t done = 0;

    reader.size = 0;
    for (size_t at = 0; at < size && result != STREAM_READ_INVALID; at += piece) {
        struct fly_bytes in = {data + at, size - at < piece ? size - at : piece};
        struct stream_frame frame;
        while ((result = stream_frame_read(&reader, &in, &frame)) == STREAM_READ_FRAME) {
            const size_t length = stream_frame_size(&frame);
            FLY_CHECK(length <= sizeof encoded && length <= size - done);
            stream_frame_encode(&frame, encoded);
            FLY_CHECK(memcmp(encoded, data + done, length) == 0);
            check_bounds(&frame);
            done += length;
        }
        FLY_CHECK(result == STREAM_READ_INVALID || in.size == 0);
    }
    FLY_CHECK(result == STREAM_READ_INVALID || reader.size == size - done);
    return 0;
}
