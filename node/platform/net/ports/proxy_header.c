#include "node/platform/net/ports/proxy_header.h"

#include <string.h>

enum {
    FIXED_SIZE = 16, /* the signature, the family and the length of the rest */
    FAMILY_OFFSET = 13,
    LENGTH_OFFSET = 14,
    TCP_V4 = 0x11,
    TCP_V6 = 0x21,
    ADDRESSES_V4_SIZE = 12,
    ADDRESSES_V6_SIZE = 36,
    ITEM_HEAD_SIZE = 3, /* a type and a length */
    UNIQUE_ID = 0x05,
};

/* Ends with the version and the command PROXY. */
static const char signature[] = "\r\n\r\n\0\r\nQUIT\n\x21";

static size_t read_length(const uint8_t *at)
{
    return (size_t)at[0] << 8 | at[1];
}

static bool read_items(const uint8_t *at, size_t size, struct proxy_header *out)
{
    while (size > 0) {
        if (size < ITEM_HEAD_SIZE || read_length(at + 1) > size - ITEM_HEAD_SIZE) {
            return false;
        }
        const size_t length = read_length(at + 1);
        if (at[0] == UNIQUE_ID && length < sizeof out->id) {
            memcpy(out->id, at + ITEM_HEAD_SIZE, length);
            out->id[length] = '\0';
        }
        at += ITEM_HEAD_SIZE + length;
        size -= ITEM_HEAD_SIZE + length;
    }
    return true;
}

size_t proxy_header_parse(const uint8_t *bytes, size_t size, struct proxy_header *out)
{
    *out = (struct proxy_header){.source.v6.sin6_family = AF_UNSPEC};
    if (size < FIXED_SIZE || memcmp(bytes, signature, sizeof signature - 1) != 0 ||
        (bytes[FAMILY_OFFSET] != TCP_V4 && bytes[FAMILY_OFFSET] != TCP_V6)) {
        return 0;
    }
    const uint8_t *rest = bytes + FIXED_SIZE;
    const size_t length = read_length(bytes + LENGTH_OFFSET);
    const bool is_v4 = bytes[FAMILY_OFFSET] == TCP_V4;
    const size_t addresses_size = is_v4 ? ADDRESSES_V4_SIZE : ADDRESSES_V6_SIZE;
    if (length > size - FIXED_SIZE || length < addresses_size) {
        return 0;
    }
    if (is_v4) {
        out->source.v4.sin_family = AF_INET;
        memcpy(&out->source.v4.sin_addr, rest, sizeof out->source.v4.sin_addr);
    } else {
        out->source.v6.sin6_family = AF_INET6;
        memcpy(&out->source.v6.sin6_addr, rest, sizeof out->source.v6.sin6_addr);
    }
    return read_items(rest + addresses_size, length - addresses_size, out) ? FIXED_SIZE + length
                                                                           : 0;
}
