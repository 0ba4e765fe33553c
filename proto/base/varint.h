/* varint - protobuf's integers of variable length: seven bits in each byte, the lowest first. */
#ifndef FLY_BASE_VARINT_H
#define FLY_BASE_VARINT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    FLY_VARINT_MAX = 10,
    FLY_VARINT32_MAX = 5, /* of a tag or a length */
};

/* Returns how many bytes it wrote, which is at most FLY_VARINT_MAX. */
static inline size_t fly_varint_put(uint8_t *out, uint64_t value)
{
    size_t size = 0;

    for (; value >= 0x80; value >>= 7) {
        out[size++] = (uint8_t)(value | 0x80);
    }
    out[size++] = (uint8_t)value;
    return size;
}

/* Advances *at past a varint of at most `bytes_max` bytes, which is at most FLY_VARINT_MAX. Bits
 * beyond the 64th are dropped, as protobuf-c does. False: it does not end, and nothing changed. */
static inline bool fly_varint_take(const uint8_t **at, const uint8_t *end, size_t bytes_max,
                                   uint64_t *out)
{
    const uint8_t *bytes = *at;
    uint64_t value = 0;

    for (size_t i = 0; i < bytes_max && bytes + i < end; i++) {
        value |= (uint64_t)(bytes[i] & 0x7f) << (7 * i);
        if (bytes[i] < 0x80) {
            *at = bytes + i + 1;
            *out = value;
            return true;
        }
    }
    return false;
}

#endif
