/*
 * proxy_header - reads the header of version 2 of HAProxy's PROXY protocol. Pure.
 */
#ifndef FLY_NODE_NET_PORTS_PROXY_HEADER_H
#define FLY_NODE_NET_PORTS_PROXY_HEADER_H

#include <stddef.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/net/source.h"

enum { PROXY_HEADER_MAX = 256, PROXY_HEADER_ID_SIZE = 64 };

struct proxy_header {
    union ip_address source;       /* without its port */
    char id[PROXY_HEADER_ID_SIZE]; /* the connection's unique id; "": the header has none */
};

/* Returns the header's size, or 0 if the bytes do not begin with a whole, valid header. */
size_t proxy_header_parse(const uint8_t *bytes, size_t size, struct proxy_header *out);

#endif
