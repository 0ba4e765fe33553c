/*
 * fuzz_history_blocks - any bytes as blocks, and as the message of one block that is sealed. What
 * is cut lies within them, and reading it gives nothing behind its last event.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/base/check.h"
#include "proto/events/history_blocks.h"

enum { HEAD_SIZE = 20, EVENTS = 64, BYTES = 4096 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_blocks(struct fly_bytes all)
{
    void *memory = malloc(retain_size(EVENTS, BYTES));
    struct retain ring;
    uint64_t last = 0;
    const struct fly_bytes piece = history_blocks_cut(all, UINT64_MAX, HISTORY_BLOCK_MAX, &last);

    FLY_CHECK(memory != NULL && piece.size <= all.size && piece.size <= HISTORY_BLOCK_MAX);
    retain_init(&ring, memory, EVENTS, BYTES);
    history_blocks_read(piece, 1, 1, last, &ring);
    FLY_CHECK(ring.last <= last);
    free(memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t *block = malloc(HEAD_SIZE + size);

    FLY_CHECK(block != NULL);
    try_blocks((struct fly_bytes){data, size});
    if (size > 0) {
        fly_store_u32(block, (uint32_t)size);
        memcpy(block + HEAD_SIZE, data, size);
        history_blocks_seal(block, HEAD_SIZE + size);
        try_blocks((struct fly_bytes){block, HEAD_SIZE + size});
    }
    free(block);
    return 0;
}
