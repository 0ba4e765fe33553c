/*
 * hashes - what a standby's images contain, for a primary that has lost its dirty bitmaps.
 *
 * The file lists the chunks that are not all zero, in order: volume u32, offset u64, and a BLAKE2b
 * hash. A last entry has the volume UINT32_MAX, the round as its offset, and a hash of the others.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_HASHES_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_HASHES_H

#include "node/platform/runtime/standby/tool/group.h"

enum { HASH_CHUNK = 65536, HASH_SIZE = 20 };

struct chunk_hash {
    uint32_t volume;
    uint64_t offset;
    const uint8_t *hash;
};

struct hashes {
    const uint8_t *entries;
    size_t count;
    size_t next;
};

bool bytes_are_zero(const uint8_t *data, size_t size);
void hashes_of_chunk(const uint8_t *data, size_t size, uint8_t out[static HASH_SIZE]);
/* A standby writes the outgoing file for its round. */
void hashes_write(const struct group *g);
/* Opens the incoming file for a round. False: it is missing or incomplete. */
bool hashes_open(struct hashes *hashes, uint64_t round);
/* The entry at `next`; after the last one, its volume is UINT32_MAX. */
struct chunk_hash hashes_peek(const struct hashes *hashes);

#endif
