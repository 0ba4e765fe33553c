/*
 * frame - the messages between a relay and a synchronous standby. Pure.
 *
 * A frame is a header (kind u32, volume u32, offset u64, size u64; little-endian). In DATA, `size`
 * bytes follow.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_FRAME_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_FRAME_H

#include "proto/base/bytes.h"

enum { STREAM_HEADER_SIZE = 24, STREAM_DATA_MAX = 128 << 10 };

enum stream_frame_kind {
    STREAM_FRAME_DATA = 1,
    STREAM_FRAME_ZERO,
    STREAM_FRAME_FLUSH,
    STREAM_FRAME_GROW,   /* the volume has at least `size` bytes */
    STREAM_FRAME_COMMIT, /* ends a batch */
    STREAM_FRAME_PING,
    STREAM_FRAME_CONFIRM, /* the standby has performed the first `offset` bytes of the stream */
};

struct stream_frame {
    enum stream_frame_kind kind;
    uint32_t volume;
    uint64_t offset;
    uint64_t size;       /* the sum with `offset` is at most INT64_MAX */
    const uint8_t *data; /* only in DATA */
};

/* Initially `size` is zero. */
struct stream_reader {
    size_t size;
    uint8_t buffer[STREAM_HEADER_SIZE + STREAM_DATA_MAX];
};

enum stream_read { STREAM_READ_FRAME, STREAM_READ_MORE, STREAM_READ_INVALID };

size_t stream_frame_size(const struct stream_frame *frame);
/* Writes stream_frame_size() bytes. */
void stream_frame_encode(const struct stream_frame *frame, uint8_t *out);
/* Takes bytes from the start of `in`. The frame is valid until the next call. */
enum stream_read stream_frame_read(struct stream_reader *r, struct fly_bytes *in,
                                   struct stream_frame *frame);
/* Whether a standby with volumes of these sizes can perform the frame. */
bool stream_frame_fits(const struct stream_frame *frame, const uint64_t *sizes, size_t volumes);

#endif
