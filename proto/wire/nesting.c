#include "proto/wire/nesting.h"

#include "proto/base/check.h"
#include "proto/base/varint.h"

/* The place in all the bytes, and the ends of the messages around it. */
struct scan {
    const uint8_t *at;
    const uint8_t *ends[NESTING_DEPTH_MAX];
    unsigned depth; /* ends[depth - 1] is the innermost */
};

/* Goes over one field, or into it where it may be a message. False: this is no field, so that no
 * decoder gets to what lies behind it. */
static bool scan_field(struct scan *s, unsigned depth_max, bool *too_deep)
{
    const uint8_t *end = s->ends[s->depth - 1];
    uint64_t tag = 0;
    uint64_t size = 0;

    if (!fly_varint_take(&s->at, end, FLY_VARINT32_MAX, &tag)) {
        return false;
    }
    switch (tag & 7) {
    case 0:
        return fly_varint_take(&s->at, end, FLY_VARINT_MAX, &size);
    case 1:
    case 5:
        size = (tag & 7) == 1 ? 8 : 4;
        if ((uint64_t)(end - s->at) < size) {
            return false;
        }
        s->at += size;
        return true;
    case 2:
        if (!fly_varint_take(&s->at, end, FLY_VARINT32_MAX, &size) ||
            size > (uint64_t)(end - s->at)) {
            return false;
        }
        *too_deep = s->depth == depth_max;
        if (!*too_deep) {
            s->ends[s->depth++] = s->at + size;
        }
        return true;
    default: /* groups, which protobuf-c refuses too */
        return false;
    }
}

enum fly_status nesting_check(struct fly_bytes bytes, unsigned depth_max, struct fly_error *error)
{
    static const uint8_t nothing[1];
    struct scan s = {.at = bytes.size > 0 ? bytes.data : nothing, .depth = 1};
    bool too_deep = false;

    FLY_CHECK(depth_max >= 1 && depth_max <= NESTING_DEPTH_MAX);
    s.ends[0] = s.at + bytes.size;
    while (s.depth > 0 && !too_deep) {
        if (s.at == s.ends[s.depth - 1]) {
            s.depth--;
        } else if (!scan_field(&s, depth_max, &too_deep)) {
            if (s.depth == 1) {
                return fly_error_set(error, FLY_INVALID_ARGUMENT, "not a protobuf message");
            }
            s.at = s.ends[--s.depth]; /* not a message: text, or bytes */
        }
    }
    return too_deep ? fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                                    "messages nested more than %u deep", depth_max)
                    : FLY_OK;
}
