#include "node/platform/runtime/standby/stream/frame.h"

size_t stream_frame_size(const struct stream_frame *frame)
{
    return STREAM_HEADER_SIZE + (frame->kind == STREAM_FRAME_DATA ? frame->size : 0);
}

void stream_frame_encode(const struct stream_frame *frame, uint8_t *out)
{
    struct fly_writer w = fly_writer_over(out, stream_frame_size(frame));

    fly_put_u32(&w, frame->kind);
    fly_put_u32(&w, frame->volume);
    fly_put_u64(&w, frame->offset);
    fly_put_u64(&w, frame->size);
    if (frame->kind == STREAM_FRAME_DATA) {
        fly_put_bytes(&w, frame->data, frame->size);
    }
}

/* Returns whether the buffer has `wanted` bytes. */
static bool fill(struct stream_reader *r, struct fly_bytes *in, size_t wanted)
{
    if (r->size < wanted && in->size > 0) {
        const size_t size = wanted - r->size < in->size ? wanted - r->size : in->size;
        memcpy(r->buffer + r->size, in->data, size);
        r->size += size;
        in->data += size;
        in->size -= size;
    }
    return r->size >= wanted;
}

enum stream_read stream_frame_read(struct stream_reader *r, struct fly_bytes *in,
                                   struct stream_frame *frame)
{
    struct fly_reader header = fly_reader_over(r->buffer, STREAM_HEADER_SIZE);

    if (!fill(r, in, STREAM_HEADER_SIZE)) {
        return STREAM_READ_MORE;
    }
    const uint32_t kind = fly_get_u32(&header);
    frame->volume = fly_get_u32(&header);
    frame->offset = fly_get_u64(&header);
    frame->size = fly_get_u64(&header);
    if (kind < STREAM_FRAME_DATA || kind > STREAM_FRAME_CONFIRM || frame->offset > INT64_MAX ||
        frame->size > INT64_MAX - frame->offset ||
        (kind == STREAM_FRAME_DATA && frame->size > STREAM_DATA_MAX)) {
        return STREAM_READ_INVALID;
    }
    frame->kind = (enum stream_frame_kind)kind;
    frame->data = kind == STREAM_FRAME_DATA ? r->buffer + STREAM_HEADER_SIZE : NULL;
    if (!fill(r, in, stream_frame_size(frame))) {
        return STREAM_READ_MORE;
    }
    r->size = 0;
    return STREAM_READ_FRAME;
}

bool stream_frame_fits(const struct stream_frame *frame, const uint64_t *sizes, size_t volumes)
{
    return frame->kind != STREAM_FRAME_CONFIRM && frame->volume < volumes &&
           (frame->kind == STREAM_FRAME_GROW ||
            frame->offset + frame->size <= sizes[frame->volume]);
}
