/*
 * image_stream - a volume's disk image as a stream of bytes without its holes. Pure.
 *
 *   "FLYVOL1\n" | size of the image (8)
 *   offset (8) | length (8) | `length` bytes         any number of extents, in ascending order
 *   size of the image (8) | 0 (8)                    the end
 *
 * Numbers are little-endian. Bytes outside the extents are zero. Backups store this format.
 */
#ifndef FLY_PROTO_MODEL_IMAGE_STREAM_H
#define FLY_PROTO_MODEL_IMAGE_STREAM_H

#include <stdbool.h>
#include <stdint.h>

enum { IMAGE_STREAM_HEADER_SIZE = 16, IMAGE_STREAM_EXTENT_MAX = 1 << 20 };
/* For VOLUME_FORMAT_MOMENT. */
enum { IMAGE_STAMP_SIZE = 16, IMAGE_MOMENT_VOLUMES_MAX = 256 };
#define IMAGE_STREAM_SIZE_MAX UINT64_C(10000000000000)

/* All zero at first. */
struct image_stream {
    uint64_t size_bytes;
    uint64_t offset; /* of the current extent */
    uint64_t length; /* of the bytes that follow its header */
    bool ended;
};

void image_stream_encode_start(uint64_t size_bytes, uint8_t out[static IMAGE_STREAM_HEADER_SIZE]);
/* The image's size with the length 0 is the end. */
void image_stream_encode_extent(uint64_t offset, uint64_t length,
                                uint8_t out[static IMAGE_STREAM_HEADER_SIZE]);
/* Takes the next header. False: it is invalid here. */
bool image_stream_decode(struct image_stream *s,
                         const uint8_t header[static IMAGE_STREAM_HEADER_SIZE]);

#endif
