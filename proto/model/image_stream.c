#include "proto/model/image_stream.h"

#include <string.h>

#include "proto/base/bytes.h"

enum { FIELD_SIZE = 8 };

static const uint8_t magic[FIELD_SIZE] = {'F', 'L', 'Y', 'V', 'O', 'L', '1', '\n'};

void image_stream_encode_start(uint64_t size_bytes, uint8_t out[static IMAGE_STREAM_HEADER_SIZE])
{
    memcpy(out, magic, FIELD_SIZE);
    fly_store_u64(out + FIELD_SIZE, size_bytes);
}

void image_stream_encode_extent(uint64_t offset, uint64_t length,
                                uint8_t out[static IMAGE_STREAM_HEADER_SIZE])
{
    fly_store_u64(out, offset);
    fly_store_u64(out + FIELD_SIZE, length);
}

bool image_stream_decode(struct image_stream *s,
                         const uint8_t header[static IMAGE_STREAM_HEADER_SIZE])
{
    const uint64_t offset = fly_load_u64(header);
    const uint64_t length = fly_load_u64(header + FIELD_SIZE);

    if (s->size_bytes == 0) {
        const bool ok =
            memcmp(header, magic, FIELD_SIZE) == 0 && length > 0 && length <= IMAGE_STREAM_SIZE_MAX;
        s->size_bytes = ok ? length : 0;
        return ok;
    }
    if (s->ended || offset < s->offset + s->length || offset > s->size_bytes ||
        length > IMAGE_STREAM_EXTENT_MAX || length > s->size_bytes - offset ||
        (length == 0 && offset != s->size_bytes)) {
        return false;
    }
    s->offset = offset;
    s->length = length;
    s->ended = length == 0;
    return true;
}
