#include "dash/platform/git/body.h"

#include <string.h>

#include "proto/base/check.h"

enum { GZIP_WINDOW = 16 + MAX_WBITS };

void push_body_init(struct push_body *body, bool gzip)
{
    body->gzip = gzip;
    body->stream.next_in = body->input;
    FLY_CHECK(!gzip || inflateInit2(&body->stream, GZIP_WINDOW) == Z_OK);
}

void push_body_fini(struct push_body *body)
{
    if (body->gzip) {
        (void)inflateEnd(&body->stream);
    }
}

void push_body_add(struct push_body *body, struct fly_bytes part, bool last)
{
    FLY_CHECK(part.size <= sizeof body->input);
    memcpy(body->input, part.data, part.size);
    body->stream.next_in = body->input;
    body->stream.avail_in = (uInt)part.size;
    body->last = last;
}

bool push_body_decode(struct push_body *body)
{
    z_stream *stream = &body->stream;
    const size_t room = sizeof body->data - body->size;

    if (!body->gzip) {
        const size_t size = stream->avail_in < room ? stream->avail_in : room;
        memcpy(body->data + body->size, stream->next_in, size);
        stream->next_in += size;
        stream->avail_in -= (uInt)size;
        body->size += size;
        return true;
    }
    if (!body->inflated) {
        stream->next_out = body->data + body->size;
        stream->avail_out = (uInt)room;
        const int result = inflate(stream, Z_NO_FLUSH);
        body->size = sizeof body->data - stream->avail_out;
        body->inflated = result == Z_STREAM_END;
        if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR) {
            return false;
        }
    }
    return body->inflated ? stream->avail_in == 0 : !(body->last && push_body_is_drained(body));
}

bool push_body_is_drained(const struct push_body *body)
{
    /* zlib may hold more output than there was room for */
    return body->stream.avail_in == 0 &&
           (!body->gzip || body->inflated || body->size < sizeof body->data);
}
