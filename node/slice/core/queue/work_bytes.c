/*
 * work_bytes - data and results of jobs, in chains of equal blocks.
 */
#include <string.h>

#include "node/slice/core/queue/work_parts.h"
#include "proto/base/check.h"

uint32_t work_blocks_for(size_t size)
{
    return (uint32_t)((size + WORK_BLOCK_BYTES - 1) / WORK_BLOCK_BYTES);
}

static uint32_t take_block(struct work *w)
{
    uint32_t at = w->core.blocks_used;

    if (w->free_block != 0) {
        at = w->free_block - 1;
        w->free_block = ((const struct work_block *)chunks_at(&w->blocks, at))->next;
    } else {
        w->core.blocks_used++;
    }
    w->core.totals.blocks++;
    return at;
}

uint32_t work_store(struct work *w, const char *who, struct fly_bytes data, uint32_t *size)
{
    uint8_t head[WORK_NAME_SIZE + 1];
    struct fly_writer h = fly_writer_over(head, sizeof head);

    fly_put_string8(&h, who);
    const size_t total = h.size + data.size;
    if (w->core.totals.blocks + work_blocks_for(total) >
        w->core.totals.jobs_max * WORK_BLOCKS_PER_JOB) {
        return 0;
    }
    uint32_t first = 0;
    struct work_block *before = NULL;
    for (size_t at = 0; at < total;) {
        const uint32_t block = take_block(w);
        struct work_block *b = chunks_write(&w->blocks, block);
        size_t in = 0;
        b->next = 0;
        for (; in < WORK_BLOCK_BYTES && at < h.size; in++, at++) {
            b->bytes[in] = head[at];
        }
        const size_t left = total - at;
        const size_t rest = WORK_BLOCK_BYTES - in < left ? WORK_BLOCK_BYTES - in : left;
        if (rest > 0) {
            memcpy(b->bytes + in, data.data + (at - h.size), rest);
            at += rest;
        }
        *(before != NULL ? &before->next : &first) = block + 1;
        before = b; /* just written: no picture has this copy */
    }
    *size = (uint32_t)total;
    return first;
}

void work_release(struct work *w, uint32_t blocks)
{
    uint32_t last = blocks;

    if (blocks == 0) {
        return;
    }
    w->core.totals.blocks--;
    for (;;) {
        const struct work_block *b = chunks_at(&w->blocks, last - 1);
        if (b->next == 0) {
            break;
        }
        last = b->next;
        w->core.totals.blocks--;
    }
    ((struct work_block *)chunks_write(&w->blocks, last - 1))->next = w->free_block;
    w->free_block = blocks;
}

uint32_t work_read_who(const struct work *w, uint32_t blocks, uint32_t size,
                       char who[static WORK_NAME_SIZE])
{
    who[0] = '\0';
    if (blocks == 0) {
        return 0;
    }
    const struct work_block *b = chunks_at(&w->blocks, blocks - 1);
    const uint32_t count = b->bytes[0];
    FLY_CHECK(count < WORK_NAME_SIZE && count + 1 <= size);
    uint32_t in = 1;
    for (uint32_t i = 0; i < count; i++, in++) {
        if (in == WORK_BLOCK_BYTES) {
            b = chunks_at(&w->blocks, b->next - 1);
            in = 0;
        }
        who[i] = (char)b->bytes[in];
    }
    who[count] = '\0';
    return size - 1 - count;
}

void work_read(const struct work *w, uint32_t blocks, uint32_t size, uint8_t *out)
{
    uint32_t skip = 0;

    if (blocks == 0) {
        return;
    }
    skip = 1 + ((const struct work_block *)chunks_at(&w->blocks, blocks - 1))->bytes[0];
    for (uint32_t at = 0; at < size; at += WORK_BLOCK_BYTES) {
        const struct work_block *b = chunks_at(&w->blocks, blocks - 1);
        const uint32_t here = size - at < WORK_BLOCK_BYTES ? size - at : WORK_BLOCK_BYTES;
        const uint32_t from = skip < here ? skip : here;
        memcpy(out, b->bytes + from, here - from);
        out += here - from;
        skip -= from;
        blocks = b->next;
    }
}

void work_read_viewed(const struct work *w, uint32_t blocks, uint32_t size, struct fly_writer *out)
{
    for (uint32_t at = 0; at < size; at += WORK_BLOCK_BYTES) {
        const struct work_block *b = chunks_picture_at(&w->blocks, blocks - 1);
        fly_put_bytes(out, b->bytes, size - at < WORK_BLOCK_BYTES ? size - at : WORK_BLOCK_BYTES);
        blocks = b->next;
    }
}
