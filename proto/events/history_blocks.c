#include "proto/events/history_blocks.h"

#include <sodium.h>
#include <string.h>

enum { HASH_SIZE = 16, HEAD_SIZE = 4 + HASH_SIZE };

size_t history_block_encode(const struct retain *r, uint32_t slice, uint64_t incarnation,
                            uint64_t *from, uint8_t out[static HISTORY_BLOCK_MAX])
{
    const uint64_t most = *from + HISTORY_BLOCK_EVENTS - 1;
    const uint64_t to = r->last < most ? r->last : most;
    size_t size = HEAD_SIZE + event_head_encode(slice, incarnation, *from, to, out + HEAD_SIZE);

    for (; *from <= to; ++*from) {
        const struct fly_bytes body = retain_at(r, *from);
        memcpy(out + size, body.data, body.size);
        size += body.size;
    }
    fly_store_u32(out, (uint32_t)(size - HEAD_SIZE));
    return size;
}

void history_blocks_seal(uint8_t *data, size_t size)
{
    for (size_t at = 0; at < size; at += HEAD_SIZE + fly_load_u32(data + at)) {
        (void)crypto_generichash(data + at + 4, HASH_SIZE, data + at + HEAD_SIZE,
                                 fly_load_u32(data + at), NULL, 0);
    }
}

/* The size of the block at `at`; 0: there is no whole one. */
static size_t block_at(struct fly_bytes all, size_t at, struct event_message *out)
{
    uint8_t hash[HASH_SIZE];

    if (all.size - at < HEAD_SIZE) {
        return 0;
    }
    const uint8_t *block = all.data + at;
    const size_t size = fly_load_u32(block);
    if (size > all.size - at - HEAD_SIZE || size > HISTORY_BLOCK_MAX - HEAD_SIZE) {
        return 0;
    }
    (void)crypto_generichash(hash, sizeof hash, block + HEAD_SIZE, size, NULL, 0);
    return memcmp(hash, block + 4, sizeof hash) == 0 &&
                   event_message_decode(block + HEAD_SIZE, size, out, NULL) == FLY_OK &&
                   out->form == EVENT_FORM_EVENTS
               ? HEAD_SIZE + size
               : 0;
}

struct fly_bytes history_blocks_cut(struct fly_bytes all, uint64_t upto, size_t max, uint64_t *last)
{
    struct event_message message;
    size_t begin = 0;
    size_t end = 0;

    for (size_t size = 0; (size = block_at(all, end, &message)) > 0 && message.from <= upto;) {
        *last = message.to;
        for (end += size; end - begin > max;) {
            begin += HEAD_SIZE + fly_load_u32(all.data + begin);
        }
    }
    return (struct fly_bytes){.data = end > 0 ? all.data + begin : NULL, .size = end - begin};
}

void history_blocks_read(struct fly_bytes all, uint32_t slice, uint64_t incarnation, uint64_t upto,
                         struct retain *into)
{
    struct event_message message;
    struct event event;

    retain_start(into, 0);
    for (size_t at = 0, size = 0; (size = block_at(all, at, &message)) > 0; at += size) {
        while (message.slice == slice && message.incarnation == incarnation &&
               event_message_next(&message, &event) && event.seq <= upto) {
            if (event.seq != into->last + 1) {
                retain_start(into, event.seq - 1);
            }
            retain_add(into, &event);
        }
    }
}
