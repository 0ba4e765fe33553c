/*
 * body - buffers the body of a push on its way to an edge, and inflates a gzip body.
 */
#ifndef FLY_DASH_API_GIT_BODY_H
#define FLY_DASH_API_GIT_BODY_H

#define ZLIB_CONST
#include <zlib.h>

#include "dash/http/upload.h"

struct push_body {
    bool gzip;
    bool inflated; /* the gzip stream has ended */
    bool last;     /* `input` is the request's last part */
    z_stream stream;
    uint8_t input[HTTP_PART_MAX];
    uint8_t data[HTTP_PART_MAX]; /* decoded; the owner consumes it by setting `size` to 0 */
    size_t size;
};

/* `body` must be all zero. */
void push_body_init(struct push_body *body, bool gzip);
void push_body_fini(struct push_body *body);
/* Only while push_body_is_drained. */
void push_body_add(struct push_body *body, struct fly_bytes part, bool last);
/* Appends as much to `data` as it can. False: the gzip stream is invalid or incomplete. */
bool push_body_decode(struct push_body *body);
/* After push_body_decode: whether `data` has received everything that was added. */
bool push_body_is_drained(const struct push_body *body);

#endif
